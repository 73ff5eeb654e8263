// A monotonic clock that stands still while this process does not run, because it is paused or its machine sleeps. A
// member that wakes up has heard nothing from the others; that must not count as their silence, or a leader that wakes up
// would declare all of them lost.
//
// Owner: one loop. REQUIRES: the loop reads the clock at least once per `interval`.
#pragma once

#include <optional>

#include "server/base/runtime/loop.h"

namespace regent::server {

class AwakeClock {
 public:
  // Time between two readings counts as sleep if the second one is more than `late_max` late.
  AwakeClock(Duration interval, Duration late_max) : interval_(interval), late_max_(late_max) {}

  // `now`: the time of the loop. Never falls, like `now`.
  MonotonicTime Read(MonotonicTime now) {
    const Duration gap = read_.has_value() ? now - *read_ : Duration::zero();
    if (gap > interval_ + late_max_) asleep_ += gap - interval_;
    read_ = now;
    return now - asleep_;
  }

 private:
  const Duration interval_;
  const Duration late_max_;
  std::optional<MonotonicTime> read_;
  Duration asleep_{0};
};

}  // namespace regent::server
