#include "server/base/runtime/worker.h"

#include <atomic>
#include <future>
#include <utility>

#include "server/base/runtime/clock.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/pool.h"

namespace regent::server {
namespace {

class ThreadWorker final : public Worker {
 public:
  ThreadWorker(std::string name, int niceness) : name_(std::move(name)), niceness_(niceness) {}

  void Post(Loop::Task task) override {
    const MutexLock lock(mutex_);
    if (is_stopped_) return;
    if (thread_ == nullptr) thread_ = std::make_unique<Pool>(name_, 1, niceness_);
    thread_->Post(std::move(task));
  }
  MonotonicTime Now() const override { return SteadyNow(); }
  void Block(Duration duration) override {
    const MutexLock lock(mutex_);
    if (!is_woken_) woken_.WaitUntil(mutex_, Now() + duration);
    is_woken_ = false;
  }
  void Wake() override {
    const MutexLock lock(mutex_);
    is_woken_ = true;
    woken_.NotifyOne();
  }
  bool Stop(Duration timeout) override {
    if (const MutexLock lock(mutex_); std::exchange(is_stopped_, true) || thread_ == nullptr) return !hangs_;
    if (timeout != Duration::max()) {
      std::promise<void> idle;
      const std::future<void> is_idle = idle.get_future();
      thread_->Post([idle = std::move(idle)]() mutable { idle.set_value(); });
      hangs_ = is_idle.wait_for(timeout) != std::future_status::ready;
      if (hangs_) return false;
    }
    thread_->Stop();
    return true;
  }

 private:
  const std::string name_;
  const int niceness_;
  Mutex mutex_;
  Condition woken_;
  bool is_woken_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::atomic<bool> hangs_{false};  // a Stop has given up on a task
  std::unique_ptr<Pool> thread_;    // changes under the mutex, and not after Stop
};

}  // namespace

std::shared_ptr<Worker> NewThreadWorker(const std::string& name, int niceness) {
  return std::make_shared<ThreadWorker>(name, niceness);
}

}  // namespace regent::server
