// --control-socket, or control.sock in the data directory: serves the operators' commands (control_endpoints.h) over HTTP/1.1 on a unix socket
// that only the owner of the process can open.
//
// The socket opens before the node does, so that operators can always ask what the process is doing. Until the node is
// open, every request for it gets the status 503 and a text that says what the process waits for.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/front/listener.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

std::string ControlSocketPath(const std::string& data_dir, const std::string& given = "");

// The HTTP path that says why the start has declined the `regent recover` of this second. It exists only if the start has.
std::string DeclinedRecoveryPath(int64_t requested_at);

class ControlSocket {
 public:
  // Texts about the process, by path. The socket's own thread provides them, also while the node starts or hangs.
  using Texts = std::map<std::string, std::function<std::string()>>;

  // The handlers, by path, of commands for the node's start. The socket's own thread calls them.
  using Handlers = std::map<std::string, HttpHandler>;

  // Replaces the socket of an earlier process. REQUIRES: this process holds the lock of the data directory.
  // `given`: --control-socket.
  static absl::StatusOr<std::unique_ptr<ControlSocket>> Open(const std::string& data_dir, Metrics& metrics,
                                                             const std::string& given = "", Texts texts = {},
                                                             Handlers handlers = {});

  // `handle` answers all later requests. Thread-safe.
  void Serve(HttpHandler handle);

  // Says what the start waits for. Thread-safe.
  void SetObstacle(const std::string& why);

  // Provides DeclinedRecoveryPath, also when the node serves later. Thread-safe.
  void SetDeclinedRecovery(int64_t requested_at, const std::string& why);

  // Ends the thread of the socket and removes the socket. Pending requests are dropped.
  void Stop();

 private:
  ControlSocket(std::string data_dir, Texts texts, Handlers handlers)
      : data_dir_(std::move(data_dir)), texts_(std::move(texts)), handlers_(std::move(handlers)) {}
  void Handle(const HttpRequest& request, HttpDone done);

  const std::string data_dir_;
  const Texts texts_;
  const Handlers handlers_;
  Mutex mutex_;
  std::shared_ptr<const HttpHandler> handle_ ABSL_GUARDED_BY(mutex_);  // null until the node is open
  std::string obstacle_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::string> declined_ ABSL_GUARDED_BY(mutex_);  // by path
  std::unique_ptr<Listener> listener_;
};

}  // namespace regent::server
