// Tracks the leases that unapplied entries in the leader's log may revoke, so that most lease renewals need not wait
// for the apply loop.
//
// A follower may apply entries faster than the leader. A client can therefore know of a revocation that the leader's
// store does not have yet. A renewal of that lease must wait until the leader has applied the entry, or the renewal
// would succeed for a revoked lease. Renewals of all other leases need not wait.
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
    raft::Term term;  // the term that this member leads. Within one term, a leader's log only grows
    raft::Index applied;
    raft::Index last;
  };
  using EntryAt = absl::FunctionRef<const raft::Entry*(raft::Index)>;  // null: the entry is only on disk

  // Reads each unapplied entry once, and forgets the entries that have been applied. Call it before MayRevoke, and also
  // regularly, so that no entry is evicted from memory before it has been read.
  void Update(const LogBounds& log, EntryAt entry_at);

  // Whether an unapplied entry may revoke the lease. True for every lease while an unapplied entry could not be read,
  // or belongs to a live move (a migration from etcd), which may remove all leases.
  bool MayRevoke(api::LeaseId id) const { return applied_ < any_lease_through_ || leases_.contains(id); }

 private:
  using Leases = std::multiset<api::LeaseId>;

  void Read(const raft::Entry& entry);

  raft::Term term_;
  raft::Index applied_;
  raft::Index read_through_;
  raft::Index any_lease_through_;  // the last entry that may revoke any lease
  Leases leases_;
  std::deque<std::pair<raft::Index, Leases::iterator>> by_index_;  // each lease with its revoking entry, by index
};

}  // namespace regent::server
