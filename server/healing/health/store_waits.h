// Measures how long work waits for this member's store, without any cost for a request: an empty task passes through the apply loop
// and another through the watch loop, at most once in a heartbeat interval, and reads of the disk are looked at as often. Time in
// which the raft loop did not run does not count for them, but as its *pause*.
//
// Owner: the raft loop.
#pragma once

#include <atomic>
#include <map>
#include <optional>

#include "server/base/runtime/awake_clock.h"
#include "server/core/replica/replica.h"
#include "server/healing/health/progress_rules.h"

namespace regent::server {

class StoreWaits {
 public:
  explicit StoreWaits(Replica& replica);

  // Call it at every heartbeat interval. `is_own_fault`: the others were much faster at the last one. Ends the process if one read
  // exceeds NodeOptions::disk_stall_max.
  void Tick(bool is_own_fault);

  ProgressFacts::Waits waits() const { return {oldest_, applies_.series()}; }
  const std::optional<SlowSeries>& pauses() const { return pauses_.series(); }
  // For the others. A long wait is remembered for three times as long, because they may still be at the same work.
  Duration Reported() const;

 private:
  struct Probe {
    std::atomic<bool> waits{false};
    std::optional<MonotonicTime> since;
    Duration age{0};
  };

  // Returns the wait of a task that has ended.
  static std::optional<Duration> Advance(Probe& probe, Loop& loop, MonotonicTime awake, bool sends);
  Duration LookAtReads(MonotonicTime awake);

  Replica& replica_;
  AwakeClock clock_;
  Probe apply_, watch_;
  SlowWaits applies_, pauses_;
  std::optional<MonotonicTime> ticked_at_;
  std::map<uint64_t, MonotonicTime> reads_;  // that run, and since when
  uint64_t probed_commit_ = 0;
  MonotonicTime probe_at_;  // at the latest
  Duration oldest_{0};
  Duration remembered_{0};
  MonotonicTime forget_at_;
};

}  // namespace regent::server
