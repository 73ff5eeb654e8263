// Answers HTTP probes while the node's start is blocked, for example because it waits for a repair. The real listeners
// do not run yet, and a kubelet would kill a process that fails its liveness probe. So this small server answers /livez
// with success, and all other paths with the status 503 and the reason for the wait. It listens only on those metrics
// addresses that use TCP without TLS.
//
// Owner: the thread that starts the node.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/transport/front/listener.h"

namespace regent::server {

class WaitingPage {
 public:
  // Starts to answer at once. The sockets of `addresses` must be bound, and stay open when this object is destroyed.
  WaitingPage(const std::vector<ListenAddress>& addresses, Metrics& metrics);

  // Sets the reason for the wait that the 503 responses show.
  void SetObstacle(const std::string& why);

 private:
  HttpResponse Answer(const HttpRequest& request);

  Mutex mutex_;
  std::string obstacle_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Listener> listener_;  // null: no address is suitable, or the listener could not be opened
};

}  // namespace regent::server
