// POST /create?without=ADDRESS,... on the control socket: hands `regent create` to the node's start, which decides after
// its next roll call (server/startup/start/founding.h). Nothing is stored, so the request cannot affect a later start.
//
// Thread-safe.
#pragma once

#include <optional>

#include "server/base/runtime/mutex.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class CreationEndpoint {
 public:
  void Handle(const HttpRequest& request, HttpDone done);

  // Whether the start waits for the machines of a cluster file. If it does not, all requests are refused.
  void SetWaiting(bool is_waiting);
  std::optional<CreationRequest> Take();

 private:
  Mutex mutex_;
  bool is_waiting_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<CreationRequest> pending_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
