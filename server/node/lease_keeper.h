// Tracks the remaining time of leases, on the leader. The set of leases is replicated state and comes from apply. The
// remaining time of each lease is known only to the leader and is never persisted.
//
//   * A lease never expires early. A new leader, also after a restart, gives every lease its full TTL and one election
//     timeout on top, counted from when an entry of its own term is applied. It takes over millions of leases without
//     missing a heartbeat, because the deadlines follow in slices (DeadlineOf).
//   * One command revokes many expired leases, in the order of their deadlines. It names the term of the leader that
//     proposed it, and apply refuses it if that leader was deposed. An expired lease stays in the table until apply
//     reports that it is gone.
//   * Only one such command is in flight. Its size adapts to how long the last one took, and the next one waits for as
//     long, so that thousands of expiring leases do not delay writes.
//   * A renewal of an expired lease waits for the revocation and returns "gone" (TTL 0). So an acknowledged renewal is
//     never followed by a revocation that was decided before it.
//   * Only monotonic time is used, so jumps of the wall clock have no effect.
//
// Owner: the raft loop. Callers are answered on it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/service/backend.h"
#include "server/replica/mutants.h"
#include "server/runtime/loop.h"
#include "server/runtime/metrics.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class LeaseKeeper {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  // Proposes to revoke the leases in the given term. `done` runs later on the raft loop, after OnChanges for the leases
  // that were revoked.
  using Expire = std::function<void(raft::Term, std::vector<api::LeaseId>, Done done)>;

  struct Options {
    Duration election_timeout;
    size_t revokes_max = 0;  // leases revoked by one command
  };

  LeaseKeeper(Loop& loop, Metrics& metrics, Options options, const NodeMutants& mutants, Expire expire);

  // `leases`: those found in the store at start. Call it before the loops run.
  void Start(const std::vector<storage::LeaseInfo>& leases);

  // This node leads `term` and has applied an entry of that term.
  void Lead(raft::Term term);
  // This node does not lead any more. No lease expires here, and callers that wait for a revocation get
  // ErrLeaderChanged.
  void Follow();
  // While frozen, no lease expires. Afterwards, each has its full TTL, as under a new leader.
  void SetFrozen(bool is_frozen);

  void OnChanges(const std::vector<storage::LeaseChange>& changes);
  // A snapshot replaced the store. This never happens on a leader.
  void Replace(const std::vector<storage::LeaseInfo>& leases);

  // A renewal has arrived: the lease gets its full TTL now, however long the answer takes. Does nothing if it has expired.
  void Extend(api::LeaseId id);
  // `revision`: of the store when the request arrived. It may precede Lead, which gives all leases their full TTL. REQUIRES: Raft's
  // leadership was confirmed after the request arrived, and no entry from before its arrival is still to revoke the lease.
  void Renew(api::LeaseId id, api::Revision revision, api::Done<api::LeaseKeepAliveResult> done);

  struct Remaining {
    int64_t ttl = 0;  // seconds, rounded down
    int64_t granted_ttl = 0;
  };
  std::optional<Remaining> TimeLeft(api::LeaseId id) const;
  // All leases, the next one to expire first.
  std::vector<api::LeaseId> ByExpiry() const;
  bool leading() const { return leading_.has_value(); }
  bool is_frozen() const { return is_frozen_; }
  bool Exists(api::LeaseId id) const { return leases_.contains(id); }

  // No lease expires any more, and callers that wait for a revocation get `status`.
  void Stop(const absl::Status& status);

 private:
  struct Waiter {
    api::Revision revision;
    api::Done<api::LeaseKeepAliveResult> done;
  };
  struct Lease {
    int64_t ttl = 0;
    MonotonicTime deadline;   // as in deadlines_. Set in an earlier leadership, it is too early: see DeadlineOf
    uint32_t leadership = 0;  // the value of leadership_ when the deadline was set
    bool expired = false;     // its revocation is proposed, or about to be
    std::vector<Waiter> waiters;
  };

  Duration TimeToLive(int64_t ttl) const;
  MonotonicTime DeadlineOf(const Lease& lease) const;
  bool HasExpired(const Lease& lease) const;
  void SetDeadline(api::LeaseId id, Lease& lease, MonotonicTime deadline);
  void ExpireDue();
  void ProposeEnds();
  void OnEnded(uint64_t command, const absl::Status& status);
  void RestFor(Duration rest);
  void ForgetExpiry();
  void StartTimer();
  void FailWaiters(const absl::Status& status);

  Loop& loop_;
  Metrics& metrics_;
  const Options options_;
  const NodeMutants mutants_;
  const Expire expire_;

  std::optional<raft::Term> leading_;  // the term that this node leads; nullopt: it does not lead
  uint32_t leadership_ = 0;            // how often this node has become the leader
  MonotonicTime leading_since_;
  bool stopped_ = false;
  bool is_frozen_ = false;
  std::map<api::LeaseId, Lease> leases_;
  std::set<api::LeaseId> awaited_;                              // leases with waiters
  std::set<std::pair<MonotonicTime, api::LeaseId>> deadlines_;  // of leases that have not expired
  std::deque<api::LeaseId> to_end_;   // expired, revocation not proposed yet; some may be gone already
  std::vector<api::LeaseId> ending_;  // revocation proposed, not answered
  uint64_t command_ = 0;              // the number of that proposal
  bool resting_ = false;              // pausing after a command, so that writes come in between
  MonotonicTime proposed_;
  size_t leases_per_command_;
  Loop::TimerId timer_ = Loop::TimerId::kNone;
  MonotonicTime timer_due_;
};

}  // namespace regent::server
