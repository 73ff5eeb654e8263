// POST /create?without=ADDRESS,... on the control socket: hands `regent create` to the node's start, which decides after
// its next roll call (server/startup/start/founding.h). Nothing is stored, so the request cannot affect a later start.
// GET /create has the exit code 0 while the start waits for nothing but the machines of a cluster file, and names them.
//
// Thread-safe.
#pragma once

#include <optional>

#include "server/admin/operator_commands.h"
#include "server/base/runtime/mutex.h"
#include "server/startup/start/node_storage.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class CreationEndpoint {
 public:
  void Handle(const HttpRequest& request, HttpDone done);

  // Unless the start awaits other machines, all requests are refused.
  void SetObstacle(const Obstacle& obstacle);
  std::optional<CreationRequest> Take();

 private:
  CommandAnswer DescribeWait();

  Mutex mutex_;
  Obstacle obstacle_ ABSL_GUARDED_BY(mutex_);
  std::optional<CreationRequest> pending_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
