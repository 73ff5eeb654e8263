// Detects clients that bypass Regent and renew their leases directly on etcd during a live move (an online migration
// from etcd). At the switch to Regent, an alarm stops etcd's writes, but not its renewals. Such a client would
// therefore believe that it still holds its lock after Regent has given the lock to another client.
//
// etcd does not report renewals; it shows only a lease's remaining TTL. So the leader *samples* that TTL, and Regent's
// members *report* the renewals that they have forwarded. If the TTL has grown between two samples, and no member
// reports a renewal within kGrace, the lease is *direct*. During kGrace, it is *undecided*. A lease stays direct until
// a member forwards a renewal of it, or until it expires. A member that crashes can lose a report, which makes a
// forwarded renewal look direct. So a lease with only one unreported renewal stops being direct after kMemory. An
// election in etcd renews all leases, so samples of different terms are not compared.
//
// The class reads no clock. Threads: one at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/features/move/source_wire.h"

namespace regent::server {

class DirectRenewals {
 public:
  static constexpr Duration kGrace = std::chrono::seconds(3);
  static constexpr Duration kMemory = std::chrono::minutes(1);

  // Takes the IDs of all leases on etcd, and forgets all other leases.
  void OnList(std::span<const api::LeaseId> sorted);
  // Records a sample: etcd's answer `lease`, which was requested at `asked` and arrived at `answered`.
  void OnSample(api::LeaseId id, const SourceLease& lease, MonotonicTime asked, MonotonicTime answered);
  // Records a *round*: all leases were sampled between these two times.
  void OnRound(MonotonicTime begun, MonotonicTime ended);
  // Records that a member has forwarded a grant or a renewal of this lease.
  void OnForwarded(api::LeaseId id, MonotonicTime now);

  // Whether the caller must sample all leases next, because no round has been completed in etcd's current term.
  bool needs_round() const { return !since_.has_value(); }
  // Whether the leases have been observed for long enough to detect every renewal in a period of `duration`: at least
  // that much time lies between the first and the last round of etcd's current term. Without leases, one round
  // suffices.
  bool Covers(Duration duration) const;
  // Whether a renewal that was detected at or before `time` still waits for a member's report.
  bool IsUndecided(MonotonicTime time) const;

  std::vector<api::LeaseId> Direct() const;
  // The leases that are direct or undecided. The caller must include them whenever it takes samples.
  std::vector<api::LeaseId> Suspects() const;
  // The leases that will expire before `time`, according to their samples.
  std::vector<api::LeaseId> EndingBefore(MonotonicTime time) const;

 private:
  struct Lease {
    std::optional<MonotonicTime> ends_before;            // the lease expires before this time, unless it is renewed
    MonotonicTime sampled_at;                            // of the sample that has set `ends_before`
    std::optional<MonotonicTime> reported_at, found_at;  // the last report; the detection of an unreported renewal
    bool is_direct = false;
    int unreported = 0;  // the number of unreported renewals in a row, up to 2
  };

  std::map<api::LeaseId, Lease> leases_;
  uint64_t term_ = 0;
  std::optional<MonotonicTime> term_seen_at_, since_;  // when etcd's term changed; when its first round ended
  MonotonicTime round_begun_;
};

}  // namespace regent::server
