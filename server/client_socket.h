// The unix socket for the clients of this machine, and who may use it.
#pragma once

#include "absl/status/status.h"
#include "server/config/settings.h"
#include "server/net/socket.h"

namespace regent::server {

// Creates the socket with its directory, and listens. It is as private as the data, except for --client-socket-group and
// --client-socket-user. It has its permissions before it listens.
absl::Status BindClientSocket(const Settings& settings, SocketAddress& address);

}  // namespace regent::server
