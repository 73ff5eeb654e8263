#include "tests/sim/blocking_loop.h"

#include <bit>
#include <cstdint>

#include "glog/logging.h"

namespace regent::sim {

// makecontext passes only arguments of the size of an int.
BlockingLoop::BlockingLoop(std::unique_ptr<server::StoppableLoop> loop, BlockingLoop*& running)
    : loop_(std::move(loop)), running_(running) {
  PCHECK(getcontext(&inside_) == 0);
  inside_.uc_stack.ss_sp = stack_.data();
  inside_.uc_stack.ss_size = stack_.size();
  const auto self = std::bit_cast<uint64_t>(this);
  makecontext(&inside_, reinterpret_cast<void (*)()>(&Enter), 2, static_cast<unsigned>(self >> 32),
              static_cast<unsigned>(self));
}

void BlockingLoop::Enter(unsigned high, unsigned low) {
  BlockingLoop& self = *std::bit_cast<BlockingLoop*>(uint64_t{high} << 32 | low);
  while (true) {
    while (!self.due_.empty()) {
      Task task = std::move(self.due_.front().second);
      self.due_.pop_front();
      task();
    }
    PCHECK(swapcontext(&self.inside_, &self.outside_) == 0);
  }
}

void BlockingLoop::Post(Task task) {
  loop_->Post([this, task = std::move(task)]() mutable { Run(TimerId::kNone, std::move(task)); });
}

Loop::TimerId BlockingLoop::PostAfter(Duration delay, Task task) {
  const auto timer = std::make_shared<TimerId>();
  *timer = loop_->PostAfter(delay, [this, timer, task = std::move(task)]() mutable { Run(*timer, std::move(task)); });
  return *timer;
}

void BlockingLoop::Cancel(TimerId timer) {
  if (timer == TimerId::kNone) return;
  loop_->Cancel(timer);
  std::erase_if(due_, [timer](const auto& one) { return one.first == timer; });
}

void BlockingLoop::Stop() {
  is_stopped_ = true;
  loop_->Stop();
  due_.clear();
  if (is_blocked_) Resume();
}

void BlockingLoop::Run(TimerId timer, Task task) {
  due_.emplace_back(timer, std::move(task));
  if (!is_blocked_) Resume();
}

void BlockingLoop::Resume() {
  is_blocked_ = false;
  BlockingLoop* const before = std::exchange(running_, this);
  PCHECK(swapcontext(&outside_, &inside_) == 0);
  running_ = before;
}

void BlockingLoop::Block(Duration duration) {
  if (is_stopped_) return;
  is_blocked_ = true;
  wake_ = loop_->PostAfter(duration, [this] { Resume(); });
  PCHECK(swapcontext(&inside_, &outside_) == 0);
}

void BlockingLoop::Wake() {
  if (!is_blocked_) return;
  loop_->Cancel(wake_);
  wake_ = loop_->PostAfter(Duration::zero(), [this] { Resume(); });
}

}  // namespace regent::sim
