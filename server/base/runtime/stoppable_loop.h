// A loop that its owner ends. Loops that post to each other must all be stopped before one of them is destroyed.
#pragma once

#include "server/base/runtime/loop.h"

namespace regent::server {

class StoppableLoop : public Loop {
 public:
  // No task runs after it has returned. Not on the loop itself.
  virtual void Stop() = 0;
};

}  // namespace regent::server
