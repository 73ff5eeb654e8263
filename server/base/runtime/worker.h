// Runs tasks that block, one after the other. Threads: any.
#pragma once

#include <memory>
#include <string>

#include "server/base/runtime/loop.h"

namespace regent::server {

class Worker {
 public:
  virtual ~Worker() = default;
  virtual void Post(Loop::Task task) = 0;
  virtual MonotonicTime Now() const = 0;
  // Called by the running task. Returns early if Wake is called, or was called since the task has last blocked.
  virtual void Block(Duration duration) = 0;
  virtual void Wake() = 0;
  // Waits for the posted tasks, and drops later ones. False: one hangs, as on a dead network file system, so the process must end
  // without destroying the worker or what the task uses.
  virtual bool Stop(Duration timeout) = 0;
};

// The thread begins with the first task. `niceness`: as for a Pool.
std::shared_ptr<Worker> NewThreadWorker(const std::string& name, int niceness = 0);

}  // namespace regent::server
