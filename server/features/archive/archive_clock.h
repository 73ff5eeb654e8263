// The time of the archive. Sites boot with wrong clocks, so the bucket's clock corrects that of the machine (ChooseTime).
// Between two answers of the bucket, its time advances with the monotonic clock.
//
// Threads: any.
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
  ArchiveClock(const Loop& loop, std::function<double()> unix_seconds) : loop_(loop), own_(std::move(unix_seconds)) {}

  double own() const { return own_(); }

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

  // Whether the bucket has shown its time to this process.
  bool is_confirmed() const {
    const MutexLock lock(mutex_);
    return offset_.has_value();
  }

  // `took`: since the request began.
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
