#include "server/core/kv/waiting_reads.h"

#include <iterator>
#include <utility>
#include <vector>

#include "api/contract/errors.h"

namespace regent::server {
namespace {

// Memory returns on the path of every response, which must not pay for a notification.
constexpr Duration kLookForMemoryAfter = std::chrono::milliseconds(5);

}  // namespace

void WaitingReads::Add(size_t request_bytes, Read read) {
  bool adds_runner = false;
  {
    const MutexLock lock(mutex_);
    waiters_.push_back({.until = loop_.Now() + kWaitMax, .request_bytes = request_bytes, .read = std::move(read)});
    request_bytes_ += request_bytes;
    adds_runner = runners_ < RunnersAllowed();
    if (adds_runner) ++runners_;
  }
  FailOverdue();
  if (adds_runner) loop_.Post([this] { RunNext(); });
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
    const bool is_scarce = memory_.is_scarce();
    newest_first_ = !waiters_.empty() && (newest_first_ || is_scarce);
    if (waiters_.empty() || runners_ > RunnersAllowed()) {
      --runners_;
      return;
    }
    if (!is_scarce) {
      const auto next = newest_first_ ? std::prev(waiters_.end()) : waiters_.begin();
      read = std::move(next->read);
      request_bytes_ -= next->request_bytes;
      waiters_.erase(next);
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
