// A worker whose tasks block in virtual time.
#pragma once

#include <memory>
#include <utility>

#include "server/base/runtime/worker.h"
#include "tests/sim/blocking_loop.h"

namespace regent::sim {

class SimulatedWorker final : public server::Worker {
 public:
  // `running`: as for a BlockingLoop; may be null.
  explicit SimulatedWorker(std::unique_ptr<server::StoppableLoop> loop, BlockingLoop** running = nullptr)
      : loop_(std::move(loop), running != nullptr ? *running : unobserved_) {}

  void Post(Loop::Task task) override { loop_.Post(std::move(task)); }
  void Block(Duration duration) override { loop_.Block(duration); }
  void Wake() override { loop_.Wake(); }
  MonotonicTime Now() const override { return loop_.Now(); }
  bool Stop(Duration) override {
    loop_.Stop();
    return true;
  }

 private:
  BlockingLoop* unobserved_ = nullptr;
  BlockingLoop loop_;
};

}  // namespace regent::sim
