// A simulated loop whose tasks can block, as a thread does in a call to the network. They run on a stack of their own, so virtual
// time passes and all other loops go on in the middle of a task.
#pragma once

#include <ucontext.h>

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "server/transport/peer/host.h"
#include "tests/sim/scheduler.h"

namespace regent::sim {

class BlockingLoop final : public server::StoppableLoop {
 public:
  // `running` points to this loop while one of its tasks runs, and is null otherwise.
  BlockingLoop(std::unique_ptr<server::StoppableLoop> loop, BlockingLoop*& running);
  ~BlockingLoop() override { Stop(); }

  void Post(Task task) override;
  TimerId PostAfter(Duration delay, Task task) override;
  void Cancel(TimerId timer) override;
  MonotonicTime Now() const override { return loop_->Now(); }
  // Runs a blocked task to its end. It cannot block again.
  void Stop() override;

  // Called by the running task.
  void Block(Duration duration);
  // Ends Block early.
  void Wake();

 private:
  static constexpr size_t kStackBytes = 256 << 10;

  static void Enter(unsigned high, unsigned low);
  void Run(TimerId timer, Task task);
  void Resume();

  const std::unique_ptr<server::StoppableLoop> loop_;
  BlockingLoop*& running_;
  std::vector<char> stack_ = std::vector<char>(kStackBytes);
  ucontext_t inside_{}, outside_{};
  std::deque<std::pair<TimerId, Task>> due_;
  TimerId wake_ = TimerId::kNone;
  bool is_blocked_ = false;
  bool is_stopped_ = false;
};

}  // namespace regent::sim
