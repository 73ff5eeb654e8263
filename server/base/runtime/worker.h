// A background thread for long tasks that block, such as file or network I/O, which must not run on an event loop. A
// worker runs its tasks one after the other. It is an interface so that the simulation can replace the thread and the
// clock. Threads: any.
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
  // The running task calls Block to sleep for `duration`. Block returns early if Wake is called, or was called since
  // the last Block.
  virtual void Block(Duration duration) = 0;
  virtual void Wake() = 0;
  // Waits up to `timeout` for the posted tasks, and drops tasks that are posted later. Returns false if a task hangs,
  // as on a dead network file system. The process must then exit without destroying the worker or anything that the
  // task uses.
  virtual bool Stop(Duration timeout) = 0;
};

// Returns a worker with a real thread, which starts with the first task. `niceness` is 0 to 19; the higher it is, the
// more the thread yields the CPU to other threads.
std::shared_ptr<Worker> NewThreadWorker(const std::string& name, int niceness = 0);

}  // namespace regent::server
