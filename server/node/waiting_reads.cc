#include "server/node/waiting_reads.h"

#include <utility>
#include <vector>

#include "api/contract/errors.h"

namespace regent::server {
namespace {

// Memory returns on the path of every response, which must not pay for a notification.
constexpr Duration kLookForMemoryAfter = std::chrono::milliseconds(5);

}  // namespace

void WaitingReads::Add(size_t request_bytes, Read read) {
  bool was_scheduled = false;
  {
    const MutexLock lock(mutex_);
    waiters_.push_back({.until = loop_.Now() + kWaitMax, .request_bytes = request_bytes, .read = std::move(read)});
    request_bytes_ += request_bytes;
    was_scheduled = std::exchange(scheduled_, true);
  }
  FailOverdue();
  if (!was_scheduled) loop_.Post([this] { RunNext(); });
}

void WaitingReads::Stop() {
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
  }
  FailOverdue();
}

void WaitingReads::RunNext() {
  FailOverdue();
  Read read;
  {
    const MutexLock lock(mutex_);
    scheduled_ = !waiters_.empty();
    if (!scheduled_) return;
    if (!memory_.is_scarce()) {
      read = std::move(waiters_.back().read);
      request_bytes_ -= waiters_.back().request_bytes;
      waiters_.pop_back();
    }
  }
  if (read != nullptr) read(absl::OkStatus());
  loop_.PostAfter(read != nullptr ? Duration::zero() : kLookForMemoryAfter, [this] { RunNext(); });
}

void WaitingReads::FailOverdue() {
  const MonotonicTime now = loop_.Now();
  std::vector<Read> failed;
  bool stopped = false;
  {
    const MutexLock lock(mutex_);
    stopped = stopped_;
    while (!waiters_.empty() && (stopped || waiters_.front().until <= now || request_bytes_ > kRequestBytesMax)) {
      failed.push_back(std::move(waiters_.front().read));
      request_bytes_ -= waiters_.front().request_bytes;
      waiters_.pop_front();
    }
  }
  for (Read& read : failed) read(stopped ? api::ErrStopped() : api::ErrNoResponseMemory());
}

}  // namespace regent::server
