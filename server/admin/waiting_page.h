// Answers on the plain addresses for metrics while a start waits, for example for a repair. /livez succeeds, so that a kubelet
// lets the start go on. All other paths get the status 503 and the reason.
//
// Owner: the thread of the start.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "server/base/runtime/mutex.h"
#include "server/transport/front/listener.h"

namespace regent::server {

class WaitingPage {
 public:
  // `addresses` are bound, and stay open when this object is destroyed.
  WaitingPage(const std::vector<ListenAddress>& addresses, Metrics& metrics);

  void SetObstacle(const std::string& why);

 private:
  HttpResponse Answer(const HttpRequest& request);

  Mutex mutex_;
  std::string obstacle_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Listener> listener_;  // null: there is no such address
};

}  // namespace regent::server
