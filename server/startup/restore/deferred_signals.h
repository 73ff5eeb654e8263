// Lets a command clean up before SIGINT, SIGTERM or SIGHUP ends it. Such a signal stays pending while this object
// exists, and takes its usual effect in the destructor.
//
// Owner: the main thread. REQUIRES: the process has no other thread yet.
#pragma once

#include <csignal>
#include <functional>
#include <thread>

#include "server/base/net/socket.h"

namespace regent::server {

class DeferredSignals {
 public:
  // `on_arrival` runs on another thread when the first of these signals arrives, so that the command can cancel its
  // work. It runs at most once.
  explicit DeferredSignals(std::function<void()> on_arrival);
  ~DeferredSignals();

  // Whether one of the signals is pending.
  bool has_arrived() const;

 private:
  sigset_t deferred_{};
  sigset_t former_mask_{};
  const OwnedFd stop_;
  std::thread waiter_;
};

}  // namespace regent::server
