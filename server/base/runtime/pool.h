// The background pool: a few threads that share one queue. Tasks start in the order posted but may run at the same
// time. So each task should be a separate job that reads only immutable data and posts its result to a loop.
#pragma once

#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/base/runtime/stoppable_loop.h"
#include "server/base/runtime/timers.h"

namespace regent::server {

class Pool final : public StoppableLoop {
 public:
  // `niceness` of the threads, 0 to 19: the higher it is, the more they yield the CPU to other threads.
  Pool(const std::string& name, int threads, int niceness = 0);
  ~Pool() override;

  // Runs all tasks posted before, then ends the threads. Not on a thread of the pool. Further calls do nothing.
  void Stop() override;

  void Post(Task task) override;
  TimerId PostAfter(Duration delay, Task task) override;
  // Does not stop a task that is already running on another thread.
  void Cancel(TimerId timer) override;
  MonotonicTime Now() const override { return std::chrono::steady_clock::now(); }

 private:
  void Run(int niceness);

  Mutex mutex_;
  Condition wake_;
  std::deque<Task> queue_ ABSL_GUARDED_BY(mutex_);
  Timers timers_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace regent::server
