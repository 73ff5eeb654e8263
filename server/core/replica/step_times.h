// The median time that the log took to make a step durable (raft/durability.h), over the last 10 seconds. Adding a time
// costs a few nanoseconds: it is counted in a class of similar times, so the median is up to a fifth too high.
//
// A disk that turns slow shows much earlier as a series of steps that take at least 100 ms (slow_waits.h).
//
// Owner: the raft loop.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/base/runtime/loop.h"
#include "server/core/replica/slow_waits.h"

namespace regent::server {

class StepTimes {
 public:
  static constexpr Duration kSlowStep = std::chrono::milliseconds(100);

  void Add(MonotonicTime now, Duration took) {
    Advance(now);
    ++periods_[newest_ % kPeriods][ClassOf(took)];
    slow_.Add(now, took);
  }

  const std::optional<SlowSeries>& slow_series() const { return slow_.series(); }

  // The median, or SlowWaits::Usual if that is longer.
  std::chrono::microseconds Usual(MonotonicTime now) {
    return std::max(Median(now), std::chrono::ceil<std::chrono::microseconds>(slow_.Usual(now)));
  }

  // 0: no step ended in this time.
  std::chrono::microseconds Median(MonotonicTime now) {
    Advance(now);
    Period all{};
    uint64_t total = 0;
    for (const Period& period : periods_) {
      for (size_t i = 0; i < kClasses; ++i) all[i] += period[i], total += period[i];
    }
    uint64_t counted = 0;
    for (size_t i = 0; i < kClasses; ++i) {
      counted += all[i];
      if (total > 0 && 2 * counted >= total) return std::chrono::microseconds(LargestOf(i));
    }
    return std::chrono::microseconds(0);
  }

 private:
  static constexpr Duration kPeriod = std::chrono::seconds(2);
  static constexpr size_t kPeriods = 5;
  static constexpr size_t kClasses = 128;  // four for each doubling, up to an hour
  using Period = std::array<uint32_t, kClasses>;

  // The classes 0 to 3 hold 0 to 3 microseconds. From there on, the two bits behind the highest one select the class.
  static size_t ClassOf(Duration took) {
    const auto time = static_cast<uint64_t>(
        std::max<int64_t>(0, std::chrono::duration_cast<std::chrono::microseconds>(took).count()));
    if (time < 4) return time;
    const auto shift = static_cast<size_t>(std::bit_width(time)) - 3;
    return std::min(kClasses - 1, 4 * shift + (time >> shift));
  }
  static int64_t LargestOf(size_t number) {
    if (number < 4) return std::max<int64_t>(1, static_cast<int64_t>(number));  // 0 would mean "unknown"
    const size_t shift = number / 4 - 1;
    return (static_cast<int64_t>(number % 4 + 5) << shift) - 1;
  }

  // Begins the period of `now` and forgets those that are too old.
  void Advance(MonotonicTime now) {
    const int64_t period = now.time_since_epoch() / kPeriod;
    if (period <= newest_) return;
    for (int64_t next = std::max(newest_ + 1, period - static_cast<int64_t>(kPeriods) + 1); next <= period; ++next) {
      periods_[static_cast<size_t>(next) % kPeriods].fill(0);
    }
    newest_ = period;
  }

  std::array<Period, kPeriods> periods_{};
  int64_t newest_ = 0;  // the number of the newest period
  SlowWaits slow_{kSlowStep};
};

}  // namespace regent::server
