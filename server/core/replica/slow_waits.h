// Finds a *series* of slow waits, which shows a disk that has turned slow much earlier than a median does.
//
// A disk may also stutter, so a few fast waits do not end a series. It ends after more than two in a row, once they have gone on for
// longer than the last slow one took. It also ends after 10 seconds without a slow wait.
//
// Owner: one loop.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include "server/base/runtime/loop.h"

namespace regent::server {

struct SlowSeries {
  MonotonicTime begun, ended;
  Duration shortest{0};
  int64_t steps = 0;  // the slow ones
};

class SlowWaits {
 public:
  explicit SlowWaits(Duration slow_from) : slow_from_(slow_from) {}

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

  const std::optional<SlowSeries>& series() const { return series_; }
  // The shortest wait of a series of several that has gone on within the last two seconds, or that the next slow wait would
  // continue. A member that is just as slow continues its own series then, and compares it with this. 0: there is none.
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
  Duration last_{0};  // of the slow waits
  int64_t fast_ = 0;  // since then
};

}  // namespace regent::server
