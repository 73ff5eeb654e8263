// Which leases the leader's log may revoke before its apply loop gets there.
//
// A follower may apply faster than the leader, so a client can know of a revocation that the leader's store does not have yet. A
// renewal of that lease must wait for the apply loop. Renewals of all other leases need not.
//
// Owner: the raft loop.
#pragma once

#include <deque>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "api/contract/types.h"
#include "raft/types.h"

namespace regent::server {

class PendingRevocations {
 public:
  struct LogBounds {
    raft::Term term;  // that this member leads. Within it, the log only grows
    raft::Index applied;
    raft::Index last;
  };
  using EntryAt = absl::FunctionRef<const raft::Entry*(raft::Index)>;  // null: the entry is only on disk

  // Reads each unapplied entry once. Call it before MayRevoke, and regularly, so that no entry leaves the memory unread.
  void Update(const LogBounds& log, EntryAt entry_at);

  // Also true while an unapplied entry could not be read, or belongs to a live move, which may take all leases away.
  bool MayRevoke(api::LeaseId id) const { return applied_ < any_lease_through_ || leases_.contains(id); }

 private:
  using Leases = std::multiset<api::LeaseId>;

  void Read(const raft::Entry& entry);

  raft::Term term_;
  raft::Index applied_;
  raft::Index read_through_;
  raft::Index any_lease_through_;
  Leases leases_;
  std::deque<std::pair<raft::Index, Leases::iterator>> by_index_;  // of the revoking entries, ascending
};

}  // namespace regent::server
