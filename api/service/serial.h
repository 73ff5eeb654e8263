// Runs tasks one at a time, in the order in which they were added, without a thread of its own. A task may add tasks.
//
// Threads: any. The mutex guards only the queue.
#pragma once

#include <deque>
#include <mutex>
#include <utility>

#include "absl/functional/any_invocable.h"

namespace regent::api {

class Serial {
 public:
  using Task = absl::AnyInvocable<void()>;

  // Returns true if no task is running. The caller must then call Drain, on any thread.
  [[nodiscard]] bool Add(Task task) {
    const std::lock_guard<std::mutex> lock(mutex_);
    tasks_.push_back(std::move(task));
    return !std::exchange(is_running_, true);
  }

  // The caller keeps the Serial alive; a task may drop all other references to it.
  void Drain() {
    while (Task task = Next()) task();
  }

  // Like Drain, but returns false after `tasks_max` tasks. The caller must then call it again.
  [[nodiscard]] bool DrainSome(int tasks_max) {
    for (int i = 0; i < tasks_max; ++i) {
      Task task = Next();
      if (task == nullptr) return true;
      task();
    }
    return false;
  }

  void Run(Task task) {
    if (Add(std::move(task))) Drain();
  }

 private:
  Task Next() {
    const std::lock_guard<std::mutex> lock(mutex_);
    is_running_ = !tasks_.empty();
    if (!is_running_) return nullptr;
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    return task;
  }

  std::mutex mutex_;
  std::deque<Task> tasks_;
  bool is_running_ = false;
};

}  // namespace regent::api
