// Finds clients that still renew their leases on etcd directly. The fence lets renewals pass, so such a client would keep its lock
// after the cluster has given it to another one.
//
// etcd shows only the time that a lease has left. If that has grown between two samples, and no member reports a renewal within
// kGrace, the lease is direct. It stays so until a member renews it, or its time is up. A crash can lose a report, so a single
// renewal counts only for kMemory. An election renews all leases, so samples of different terms are not compared.
//
// It reads no clock. Threads: one at a time.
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

  void OnList(std::span<const api::LeaseId> sorted);  // of all leases
  // etcd has answered between these times.
  void OnSample(api::LeaseId id, const SourceLease& lease, MonotonicTime asked, MonotonicTime answered);
  // All leases were sampled between these times.
  void OnRound(MonotonicTime begun, MonotonicTime ended);
  void OnForwarded(api::LeaseId id, MonotonicTime now);

  // The next round must be a whole one, because samples are missing for a comparison.
  bool needs_round() const { return !since_.has_value(); }
  // Whether the last whole round would have found each lease that was renewed during this time before it.
  bool Covers(Duration duration) const;
  // Whether a renewal that was found up to this time may still be reported.
  bool IsUndecided(MonotonicTime time) const;

  std::vector<api::LeaseId> Direct() const;
  std::vector<api::LeaseId> Suspects() const;                        // direct or undecided. Each round must sample them
  std::vector<api::LeaseId> EndingBefore(MonotonicTime time) const;  // as far as their samples show

 private:
  struct Lease {
    std::optional<MonotonicTime> ends_before;  // unless it is renewed
    MonotonicTime sampled_at;                  // for `ends_before`
    std::optional<MonotonicTime> reported_at, found_at;
    bool is_direct = false;
    int unreported = 0;  // renewals in a row
  };

  std::map<api::LeaseId, Lease> leases_;
  uint64_t term_ = 0;
  std::optional<MonotonicTime> term_seen_at_, since_;
  MonotonicTime round_begun_;
};

}  // namespace regent::server
