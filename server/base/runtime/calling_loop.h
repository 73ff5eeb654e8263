// A loop without a thread of its own: the thread that owns it runs its tasks.
#pragma once

#include <optional>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/timers.h"

namespace regent::server {

class CallingLoop final : public Loop {
 public:
  // Runs the next task, if one is ready within `timeout`.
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
