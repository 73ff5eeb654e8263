// The clock for the timestamps in the archive, the cluster's continuous backup. Point-in-time restores and retention
// depend on these timestamps, but machines often boot with a wrong clock. So this class corrects the machine's clock
// with the time that the bucket reports in its responses. Between two responses, it advances the bucket's time with the
// monotonic clock. ChooseTime (archive_rules.h) decides which of the two clocks to trust.
//
// All times are Unix seconds. Threads: any.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/features/archive/archive_rules.h"

namespace regent::server {

inline double InSeconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

class ArchiveClock {
 public:
  // `loop` supplies the monotonic clock, and `unix_seconds` reads the machine's wall clock.
  ArchiveClock(const Loop& loop, std::function<double()> unix_seconds) : loop_(loop), own_(std::move(unix_seconds)) {}

  // The machine's wall clock, uncorrected.
  double own() const { return own_(); }

  // Returns the corrected time. Until the bucket has reported its time, this is the machine's time, or nullopt if that
  // time is implausible: more than 5 seconds before, or more than 30 days after, the last restore point (archived
  // revision) in `state`.
  std::optional<double> Now(const storage::ArchiveState& state) const {
    const int64_t last_restore_point = state.newest.restore_point.time != 0
                                           ? state.newest.restore_point.time
                                           : std::max(state.progress.restorable.time, state.progress.base.time);
    const double own_now = own();
    const double uptime = Uptime();
    const MutexLock lock(mutex_);
    return ChooseTime(own_now, offset_.has_value() ? std::optional(uptime + *offset_) : std::nullopt,
                      last_restore_point);
  }

  // Whether this process has learned the bucket's time through OnAnswer.
  bool is_confirmed() const {
    const MutexLock lock(mutex_);
    return offset_.has_value();
  }

  // Records that a response of the bucket showed the time `bucket_seconds`. `took` is the duration of the request.
  void OnAnswer(int64_t bucket_seconds, Duration took) {
    const double own_now = own();
    const double uptime = Uptime();
    const MutexLock lock(mutex_);
    offset_ = BucketTime(bucket_seconds, InSeconds(took), offset_.has_value() ? uptime + *offset_ : own_now) - uptime;
  }

 private:
  double Uptime() const { return InSeconds(loop_.Now().time_since_epoch()); }

  const Loop& loop_;
  const std::function<double()> own_;
  mutable Mutex mutex_;
  std::optional<double> offset_ ABSL_GUARDED_BY(mutex_);  // the bucket's time minus the uptime
};

}  // namespace regent::server
