// Virtual time: runs the loops of all nodes on one thread, in an order that follows from a seed. The same seed gives
// the same run.
//
// Each step runs one task of a randomly chosen loop. Time advances a little with each task, and jumps to the next timer
// when nothing is ready. Sometimes a loop stalls, like a thread that waits for its disk or processor. The tasks of one
// loop keep their order, but a parallel loop (the background pool) may run them in any order. A loop can have a fast or
// slow clock, which then applies to Now and to its timers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/timers.h"

namespace regent::sim {

using server::Duration;
using server::Loop;
using server::MonotonicTime;

class Scheduler;

struct LoopOptions {
  bool parallel = false;
  double clock_rate = 1;  // seconds on the loop's clock for each second of virtual time
  std::string machine;    // for log lines
};

class SimulatedLoop final : public Loop {
 public:
  SimulatedLoop(Scheduler& scheduler, std::string name, LoopOptions options);
  ~SimulatedLoop() override;

  void Post(Task task) override;
  TimerId PostAfter(Duration delay, Task task) override;
  void Cancel(TimerId timer) override;
  MonotonicTime Now() const override;

  // Simulates a power loss: neither tasks posted so far nor later ones run.
  void Kill();
  // Runs no tasks for `duration`: the thread waits for a disk, or the whole machine is paused.
  void Stall(Duration duration);
  void EndStall() { stalled_until_ = MonotonicTime(); }
  // Whenever the idle loop gets a task, it first waits for what `pace` returns. Null: it does not.
  void SetPace(std::function<Duration()> pace) { pace_ = std::move(pace); }

 private:
  friend class Scheduler;
  Scheduler& scheduler_;
  const std::string name_;
  const LoopOptions options_;
  const MonotonicTime born_;
  bool killed_ = false;
  MonotonicTime stalled_until_{};
  std::function<Duration()> pace_;
  std::deque<Task> ready_;
  server::Timers timers_;
};

class Scheduler {
 public:
  explicit Scheduler(uint64_t seed) : random_(seed) {}

  std::unique_ptr<SimulatedLoop> NewLoop(const std::string& name, LoopOptions options = {}) {
    return std::make_unique<SimulatedLoop>(*this, name, std::move(options));
  }

  // Runs one task. If no loop has one and no timer is due before `until`, advances the time to `until` and returns
  // false.
  bool Step(MonotonicTime until);
  // Runs everything that is ready or becomes due within `duration`.
  void RunFor(Duration duration);
  // Runs all ready tasks and those that they post, without waiting for timers.
  void RunReady();

  // After one of `tasks` tasks, on average, its loop stalls for up to `longest`. 0: never.
  void SetStalls(uint64_t tasks, Duration longest) {
    stall_tasks_ = tasks;
    stall_longest_ = longest;
  }

  // Called by a task that takes this long: its loop runs nothing else in the meantime.
  void StallRunning(Duration duration) {
    if (running_ != nullptr) running_->Stall(duration);
  }

  MonotonicTime now() const { return now_; }
  std::string running_machine() const { return running_ == nullptr ? "" : running_->options_.machine; }
  uint64_t steps() const { return steps_; }
  // A hash of everything that ran, in order. Two runs of one seed must have the same one.
  uint64_t trace_hash() const { return trace_hash_; }
  void Trace(uint64_t value) { trace_hash_ = (trace_hash_ ^ value) * 0x100000001b3; }

 private:
  friend class SimulatedLoop;
  void RunTaskOf(SimulatedLoop& loop);
  // When the loop can run its next task.
  static MonotonicTime ReadyAt(const SimulatedLoop& loop);

  std::mt19937_64 random_;
  MonotonicTime now_ = MonotonicTime() + std::chrono::hours(1000);
  std::vector<SimulatedLoop*> loops_;
  std::vector<SimulatedLoop*> able_;  // reused by Step
  SimulatedLoop* running_ = nullptr;  // the loop whose task is running
  uint64_t stall_tasks_ = 0;
  Duration stall_longest_{0};
  uint64_t steps_ = 0;
  uint64_t trace_hash_ = 0xcbf29ce484222325;
};

}  // namespace regent::sim
