// Defers work to the end of the task that is running on this thread, so that something the task triggers many times is
// done only once. For example, a task that answers 200 calls sends once per connection.
//
// Loops and pools open a TaskScope around every task. Outside a task, deferred work runs immediately.
#pragma once

#include <memory>
#include <utility>
#include <vector>

namespace regent::server {

class Deferred {
 public:
  virtual ~Deferred() = default;
  virtual void RunDeferred() = 0;
};

class TaskScope {
 public:
  TaskScope() { ++depth_; }
  ~TaskScope() {
    while (!deferred_.empty()) RunAll();
    --depth_;
  }
  TaskScope(const TaskScope&) = delete;
  TaskScope& operator=(const TaskScope&) = delete;

  // Runs `work` when the innermost task on this thread ends: only once, even if it is deferred repeatedly.
  static void Defer(const std::shared_ptr<Deferred>& work) {
    if (depth_ == 0) return work->RunDeferred();
    for (const std::shared_ptr<Deferred>& other : deferred_) {
      if (other == work) return;
    }
    deferred_.push_back(work);
  }

 private:
  static void RunAll() {
    const std::vector<std::shared_ptr<Deferred>> now = std::exchange(deferred_, {});
    for (const std::shared_ptr<Deferred>& work : now) work->RunDeferred();
  }

  inline static thread_local int depth_ = 0;
  inline static thread_local std::vector<std::shared_ptr<Deferred>> deferred_;
};

}  // namespace regent::server
