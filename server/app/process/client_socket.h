// Creates the unix socket through which clients on this machine, such as kube-apiserver, reach the server. The socket's
// file permissions control the access: a client must run as the server's own user, as the user in --client-socket-user,
// or in the group in --client-socket-group.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "server/base/config/settings.h"
#include "server/base/net/socket.h"

namespace regent::server {

// Creates the socket at `address` with its directory, sets the permissions, and only then listens. A user or group that
// does not exist gets no permission.
absl::Status BindClientSocket(const Settings& settings, SocketAddress& address);

// Keeps the socket's permissions current. Kubernetes distributions create their users at their first start, delete them
// at a reset, and create them again with other IDs. So this class looks up the user and the group once a second, and
// grants access to their present IDs. Connections that are already open stay open.
//
// The class has a thread of its own, because a look-up may wait for a directory service such as LDAP. Create it after
// BindClientSocket.
class ClientSocketAccess {
 public:
  explicit ClientSocketAccess(const Settings& settings);
  ~ClientSocketAccess();
  ClientSocketAccess(const ClientSocketAccess&) = delete;
  ClientSocketAccess& operator=(const ClientSocketAccess&) = delete;

 private:
  struct Follower;
  std::unique_ptr<Follower> follower_;  // null: the settings name no user or group, or no such socket
};

}  // namespace regent::server
