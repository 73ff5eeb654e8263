#include "server/base/runtime/calling_loop.h"

#include <algorithm>
#include <utility>

namespace regent::server {

void CallingLoop::RunOne(Duration timeout) {
  if (std::optional<Task> task = Take(Now() + timeout)) (*task)();
}

std::optional<Loop::Task> CallingLoop::Take(MonotonicTime until) {
  const MutexLock lock(mutex_);
  while (tasks_.next_due() > Now() && until > Now()) wake_.WaitUntil(mutex_, std::min(until, tasks_.next_due()));
  return tasks_.TakeDue(Now());
}

Loop::TimerId CallingLoop::PostAfter(Duration delay, Task task) {
  const MutexLock lock(mutex_);
  wake_.NotifyOne();
  return tasks_.Add(Now() + delay, std::move(task));
}

void CallingLoop::Cancel(TimerId timer) {
  std::optional<Task> removed;  // destroyed outside the lock
  const MutexLock lock(mutex_);
  removed = tasks_.Remove(timer);
}

}  // namespace regent::server
