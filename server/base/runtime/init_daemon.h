// Notifies the service manager with systemd's protocol: sends "READY=1" or "STOPPING=1" to the socket in NOTIFY_SOCKET.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace regent::server {

// `socket` is the path of a unix socket, or the name of an abstract socket with @ in front.
absl::Status NotifyInitDaemon(const std::string& socket, std::string_view state);

}  // namespace regent::server
