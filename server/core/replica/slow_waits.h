// Detects that a disk or a loop has turned slow, much earlier than a median of its latencies would. The caller reports
// how long each operation has waited, and SlowWaits finds a *series*: a run of slow waits.
//
// A slow disk may be fast now and then, so a few fast waits do not end a series. A series ends in two cases:
//   * Three or more fast waits have followed the last slow wait, and more time has passed since that wait than it took.
//   * There has been no slow wait for 10 seconds.
//
// Owner: any single loop.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "server/base/runtime/loop.h"

namespace regent::server {

struct SlowSeries {
  MonotonicTime begun, ended;  // the start of the first slow wait, and the end of the latest
  Duration shortest{0};        // the shortest of the slow waits
  int64_t steps = 0;           // the number of slow waits
};

class SlowWaits {
 public:
  // A wait is slow if it takes at least `slow_from`.
  explicit SlowWaits(Duration slow_from) : slow_from_(slow_from) {}

  // Records a wait that took `took` and ended at `now`.
  void Add(MonotonicTime now, Duration took) {
    if (took < slow_from_) {
      if (series_.has_value() && ++fast_ > kFastMax && now - series_->ended > last_) series_.reset();
      return;
    }
    if (!series_.has_value() || now - took - series_->ended > PauseMax())
      series_ = {.begun = now - took, .ended = now, .shortest = took};
    series_->ended = now;
    series_->shortest = std::min(series_->shortest, took);
    ++series_->steps;
    last_ = took;
    fast_ = 0;
  }

  // The latest series. Check its `ended`, because only Add discards a series that is over.
  const std::optional<SlowSeries>& series() const { return series_; }
  // Returns the shortest wait of the series, for the health report: other members compare their own series with it.
  // Returns 0 if the series has only one slow wait, or if it has ended and its last slow wait is at least two seconds
  // old. The value thus lasts for as long as the series of an equally slow member, which would otherwise seem to be the
  // only slow one.
  Duration Usual(MonotonicTime now) const {
    const bool counts = series_.has_value() && series_->steps > 1 &&
                        now - series_->ended < std::max<Duration>(std::chrono::seconds(2), PauseMax());
    return counts ? series_->shortest : Duration::zero();
  }

 private:
  static constexpr int64_t kFastMax = 2;
  static constexpr Duration kPauseMax = std::chrono::seconds(10);

  Duration PauseMax() const { return fast_ > kFastMax ? last_ : kPauseMax; }

  const Duration slow_from_;
  std::optional<SlowSeries> series_;
  Duration last_{0};  // how long the last slow wait took
  int64_t fast_ = 0;  // the number of fast waits since the last slow one
};

}  // namespace regent::server
