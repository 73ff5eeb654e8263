// Wraps a loop and advances its clock by `tick` at every reading. So the work between two readings appears to take that
// long, although virtual time stands still during a task.
#pragma once

#include <utility>

#include "server/base/runtime/loop.h"

namespace regent::server {

class TickingLoop final : public Loop {
 public:
  TickingLoop(Loop& loop, Duration tick) : loop_(loop), tick_(tick) {}
  void Post(Task task) override { loop_.Post(std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override { return loop_.PostAfter(delay, std::move(task)); }
  void Cancel(TimerId timer) override { loop_.Cancel(timer); }
  MonotonicTime Now() const override { return loop_.Now() + tick_ * ++readings_; }

 private:
  Loop& loop_;
  const Duration tick_;
  mutable int readings_ = 0;
};

}  // namespace regent::server
