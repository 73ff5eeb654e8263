// Measures how long work waits for this member's store, so that progress_rules.h can detect a slow or hanging disk.
//
// The measurement costs requests nothing, because it uses *probes*: empty tasks, one posted to the apply loop and one
// to the watch loop, at most once per heartbeat interval. The disk reads in progress are sampled as often. Time in
// which the raft loop itself did not run is not counted as a wait of the store, but separately, as a *pause*.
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

  // Call it at every heartbeat interval. Set `is_own_fault` if this member was slow or stalled at the last tick. The
  // others then do not share its wait, so Reported forgets the earlier waits. Ends the process if one disk read takes
  // NodeOptions::disk_stall_max.
  void Tick(bool is_own_fault);

  // The age of the oldest waiting work, and the latest run of slow probes of the apply loop.
  ProgressFacts::Waits waits() const { return {oldest_, applies_.series()}; }
  // The latest run of long pauses of the raft loop.
  const std::optional<SlowSeries>& pauses() const { return pauses_.series(); }
  // Returns the store's recent wait, for the health report: the other members compare their own waits with it. A long
  // wait is still reported for three times its length. The others may still be doing the same work, and would otherwise
  // seem slower than this member.
  Duration Reported() const;

 private:
  struct Probe {
    std::atomic<bool> waits{false};
    std::optional<MonotonicTime> since;
    Duration age{0};
  };

  // Updates the probe's age or, if the probe has run and `sends` is true, posts it again. Returns the wait of a probe
  // that has just finished.
  static std::optional<Duration> Advance(Probe& probe, Loop& loop, MonotonicTime awake, bool sends);
  Duration LookAtReads(MonotonicTime awake);

  Replica& replica_;
  AwakeClock clock_;
  Probe apply_, watch_;
  SlowWaits applies_, pauses_;
  std::optional<MonotonicTime> ticked_at_;
  std::map<uint64_t, MonotonicTime> reads_;  // the disk reads in progress, and when each was first seen
  uint64_t probed_commit_ = 0;
  MonotonicTime probe_at_;  // the time of the next probes if the member is idle
  Duration oldest_{0};
  Duration remembered_{0};
  MonotonicTime forget_at_;
};

}  // namespace regent::server
