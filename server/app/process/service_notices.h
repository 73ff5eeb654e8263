// Reports the progress of the start to systemd, with the sd_notify protocol (READY=1, STATUS=…, STOPPING=1). Does
// nothing if the environment has no NOTIFY_SOCKET.
//
// The machine's boot and package upgrades block until the service reports that it is ready. But a node may wait for
// other members that never return. So a start that waits counts as ready after a timeout, and its status text says what
// it waits for.
//
// Thread-safe.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

class ServiceNotices {
 public:
  // `is_member`: the node has belonged to a cluster before. The timeout is then 5 s. A new node gets 35 s, so that a
  // refused join can still fail the start, which is how `regent join` learns of the refusal.
  ServiceNotices(const std::map<std::string, std::string>& environment, bool is_member);

  // Shows `why` as the status, and reports readiness once the timeout has passed. Call it repeatedly while the start
  // waits, before the node runs.
  void OnObstacle(const std::string& why);
  // The node runs, but has no quorum. Shows that as the status, and reports readiness.
  void OnWaitingForQuorum();
  // The node serves clients. Clears the status, and reports readiness.
  void OnServing();
  // The start has failed. Shows the first line of `why` as the status.
  void OnFailure(std::string_view why);
  void OnStopping() const { Notify("STOPPING=1"); }

 private:
  void Notify(std::string_view state) const;
  void SetStatus(const std::string& text) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetReady() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::string socket_;  // empty: there is no service manager
  const MonotonicTime ready_at_;
  Mutex mutex_;
  std::string status_ ABSL_GUARDED_BY(mutex_);
  bool is_ready_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
