// Tells the service manager, if one started the process, how the start goes.
//
// systemd lets the boot, and package upgrades, wait until the service is ready. The other members may never return, so
// a start that waits for them counts as ready after a while. Its status says what it waits for.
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
  // `is_member`: the node has belonged to a cluster before.
  ServiceNotices(const std::map<std::string, std::string>& environment, bool is_member);

  // Call it repeatedly while the start waits, before the node runs.
  void OnObstacle(const std::string& why);
  void OnWaitingForQuorum();
  void OnServing();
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
