#include "server/features/backup/hang_watch.h"

#include <utility>

namespace regent::server {

HangWatch::HangWatch(Duration patience, std::function<void()> on_hang)
    : patience_(patience), on_hang_(std::move(on_hang)), thread_("hang-watch", 1) {}

void HangWatch::Begin() {
  uint64_t attempt = 0;
  {
    const MutexLock lock(mutex_);
    attempt = ++attempt_;
    progress_ = thread_.Now();
  }
  thread_.PostAfter(patience_, [this, attempt] { Check(attempt); });
}

bool HangWatch::Progress() {
  const MutexLock lock(mutex_);
  progress_ = thread_.Now();
  return !hung_;
}

bool HangWatch::End() {
  const MutexLock lock(mutex_);
  while (is_calling_) called_.Wait(mutex_);
  ++attempt_;
  return !std::exchange(hung_, false);
}

void HangWatch::Check(uint64_t attempt) {
  Duration left{0};
  {
    const MutexLock lock(mutex_);
    if (attempt != attempt_) return;  // it has ended
    left = progress_ + patience_ - thread_.Now();
    if (left <= Duration::zero()) hung_ = is_calling_ = true;
  }
  if (left <= Duration::zero()) {
    on_hang_();
    left = patience_;
    const MutexLock lock(mutex_);
    is_calling_ = false;
    called_.NotifyAll();
  }
  thread_.PostAfter(left, [this, attempt] { Check(attempt); });
}

}  // namespace regent::server
