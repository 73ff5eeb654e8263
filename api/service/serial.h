// A serial executor, also known as a strand. It lets callbacks from several threads share state without a lock: tasks
// run one at a time, in the order in which they were added. Serial has no thread of its own; the caller that finds it
// idle runs the queue. A task may add tasks.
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

  // Queues the task. Returns true if the Serial was idle; the caller must then call Drain or DrainSome, on any thread.
  [[nodiscard]] bool Add(Task task) {
    const std::lock_guard<std::mutex> lock(mutex_);
    tasks_.push_back(std::move(task));
    return !std::exchange(is_running_, true);
  }

  // Runs tasks until the queue is empty. The caller must keep the Serial alive, because a task may drop all other
  // references to it.
  void Drain() {
    while (Task task = Next()) task();
  }

  // Like Drain, but stops after `tasks_max` tasks and returns false. The caller must then call DrainSome again.
  [[nodiscard]] bool DrainSome(int tasks_max) {
    for (int i = 0; i < tasks_max; ++i) {
      Task task = Next();
      if (task == nullptr) return true;
      task();
    }
    return false;
  }

  // Queues the task, and runs the queue on this thread unless the queue is already being run.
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
