// Sends a request to a server's control socket and waits for the response.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/base/net/socket.h"
#include "server/cli/control_arguments.h"

namespace regent::server {

struct ControlResponse {
  int status = 0;     // of HTTP
  int exit_code = 0;  // the header Regent-Exit
  std::string body;
  std::string content_type = {};
  std::string missing = {};  // what a wait that has timed out still lacks
};

// The statuses of a command that has not ended are in server/admin/operator_commands.h.
inline constexpr int kHttpOk = 200;
inline constexpr int kHttpNotFound = 404;

// What kHttpNotFound means to a command.
inline constexpr char kOlderServer[] = "the server runs an older version: upgrade and restart all nodes";

// Blocks. An error says why there is no response, and what to do; it is Unavailable if the server may just not run yet.
// `socket` is the path of the control socket.
absl::StatusOr<ControlResponse> SendToControlSocket(const std::string& socket, const ControlRequest& request);

// Whether a server listens on the socket. Also true if this user is not allowed to find out.
bool MayHaveServer(const std::string& socket);

struct Polling {
  std::chrono::nanoseconds outage_max{0};  // before the first response
  std::function<bool()> pause =
      nullptr;  // replaces the pause between two requests; false: no outage is waited for any more
};
// Repeats the request, which the callbacks may change, until `is_final` accepts a response. It outlasts a restart of the server, and a spare's search for another
// member: after any response, it waits 20 s for one without the status 503. Otherwise, the last attempt is the result.
absl::StatusOr<ControlResponse> PollControlSocket(const std::string& socket, const ControlRequest& request,
                                                  absl::FunctionRef<bool(const ControlResponse&)> is_final,
                                                  const Polling& polling = {});

// As SendToControlSocket, for any address at which a node serves plain HTTP. It gives up when the server is silent for `patience`, which
// must be at least a second. `headers` are whole lines.
absl::StatusOr<ControlResponse> SendToServer(const SocketAddress& address, const ControlRequest& request,
                                             std::chrono::nanoseconds patience, const std::string& headers = "");

}  // namespace regent::server
