// The interface of a Loop (a queue of tasks that run one at a time) that its owner can stop. Stopping is separate from
// destruction, because loops post tasks to each other: the owner must stop all of them before it destroys any.
#pragma once

#include "server/base/runtime/loop.h"

namespace regent::server {

class StoppableLoop : public Loop {
 public:
  // After Stop has returned, no task runs any more. Must not be called from a task of this loop.
  virtual void Stop() = 0;
};

}  // namespace regent::server
