// The queue of large reads. They run in order, away from the thread of their connection, and wait while memory for responses
// is scarce (server/base/runtime/response_memory.h). After such a wait, and until the queue is empty, the newest read runs
// first: under overload, the old ones mostly belong to the clients that cause it, or that have given up.
//
// Threads: any. The reads run on `loop`: up to kAtOnceMax while memory is ample, otherwise one at a time.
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
  static constexpr Duration kWaitMax = std::chrono::seconds(30);
  static constexpr size_t kRequestBytesMax = 16 << 20;  // of all waiting reads; beyond it, the oldest ones fail
  static constexpr int kAtOnceMax = 4;

  using Read = absl::AnyInvocable<void(absl::Status)>;

  WaitingReads(Loop& loop, const ResponseMemory& memory) : loop_(loop), memory_(memory) {}

  // Calls `read` once: with OK when there is memory, or with ErrNoResponseMemory or ErrStopped.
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
  int runners_ ABSL_GUARDED_BY(mutex_) = 0;  // calls of RunNext that run, or will
  bool newest_first_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
