// The unix socket for the clients of this machine, and who may use it.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "server/base/config/settings.h"
#include "server/base/net/socket.h"

namespace regent::server {

// Creates the socket with its directory, and listens. It is as private as the data, except for --client-socket-group and
// --client-socket-user. It has its permissions before it listens. A name that does not exist gets no permission.
absl::Status BindClientSocket(const Settings& settings, SocketAddress& address);

// Distributions create their users at the first start, delete them at a reset, and create them again with other numbers. So this
// class looks up both names once a second, and gives the permission to their present numbers. Open connections stay.
//
// It has a thread of its own, because a look-up may wait for a directory service. Create it after BindClientSocket.
class ClientSocketAccess {
 public:
  explicit ClientSocketAccess(const Settings& settings);
  ~ClientSocketAccess();
  ClientSocketAccess(const ClientSocketAccess&) = delete;
  ClientSocketAccess& operator=(const ClientSocketAccess&) = delete;

 private:
  struct Follower;
  std::unique_ptr<Follower> follower_;  // null: there is no name to follow
};

}  // namespace regent::server
