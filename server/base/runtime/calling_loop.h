// A Loop (a queue of tasks that run one at a time) that has no thread of its own. Its owner runs the tasks by calling
// RunOne repeatedly. A blocking function can thus drive asynchronous code on its own thread, as the start of a node
// does.
//
// Threads: any thread may post or cancel tasks. Only the owner calls RunOne.
#pragma once

#include <optional>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/timers.h"

namespace regent::server {

class CallingLoop final : public Loop {
 public:
  // Waits up to `timeout` for a task to become due, and runs that one task on the calling thread.
  void RunOne(Duration timeout);

  void Post(Task task) override { PostAfter(Duration::zero(), std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override;
  void Cancel(TimerId timer) override;
  MonotonicTime Now() const override { return SteadyNow(); }

 private:
  std::optional<Task> Take(MonotonicTime until);

  Mutex mutex_;
  Condition wake_;
  Timers tasks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
