// Clocks for production code that has no loop. Components that must not read a clock get them as a function.
#pragma once

#include "server/base/runtime/loop.h"

namespace regent::server {

inline MonotonicTime SteadyNow() { return std::chrono::steady_clock::now(); }

// The wall clock. It may jump, so use it only for display and where an error does no harm.
inline double UnixSeconds() {
  return std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
}

}  // namespace regent::server
