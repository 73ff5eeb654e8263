// Admission control for large reads, whose responses could exhaust the memory if too many were built at once.
//
// The reads run away from the thread of their connection, normally in the order of their arrival. While memory for
// responses is scarce (server/base/runtime/response_memory.h), they wait in this queue. From such a wait until the
// queue is empty, the newest read runs first (adaptive LIFO): under overload, the old reads mostly belong to the
// clients that cause the overload, or to clients that have given up.
//
// Threads: any. The reads run on `loop`: up to kAtOnceMax at once while memory is ample, otherwise one at a time.
#pragma once

#include <chrono>
#include <deque>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/response_memory.h"

namespace regent::server {

class WaitingReads {
 public:
  static constexpr Duration kWaitMax = std::chrono::seconds(30);  // a read that has waited this long fails
  static constexpr size_t kRequestBytesMax = 16 << 20;  // for all waiting requests; beyond it, the oldest fail
  static constexpr int kAtOnceMax = 4;

  using Read = absl::AnyInvocable<void(absl::Status)>;

  WaitingReads(Loop& loop, const ResponseMemory& memory) : loop_(loop), memory_(memory) {}

  // Queues `read` and calls it exactly once: with OK when there is memory, with ErrNoResponseMemory when one of the
  // limits above is exceeded, or with ErrStopped. `request_bytes` is the size of the request, not of the response.
  void Add(size_t request_bytes, Read read);
  // Fails the waiting reads, and all later ones.
  void Stop();

 private:
  struct Waiter {
    MonotonicTime until;
    size_t request_bytes = 0;
    Read read;
  };

  void RunNext();
  void FailOverdue();
  int RunnersAllowed() const { return memory_.pressure() == ResponseMemory::Pressure::kNone ? kAtOnceMax : 1; }

  Loop& loop_;
  const ResponseMemory& memory_;
  Mutex mutex_;
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);  // oldest first
  size_t request_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  int runners_ ABSL_GUARDED_BY(mutex_) = 0;  // calls of RunNext that are running or scheduled
  bool newest_first_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
