// The production server of a member, a node that holds the data. The server creates the real threads, runs the member
// on them (server/app/member_runtime.h), and connects it to the API's services and to the listeners for clients,
// metrics and operators. spare_server.h is the counterpart for a node without data.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "server/app/process/addresses.h"
#include "server/app/process/node_server.h"
#include "server/transport/auth/logins.h"

namespace regent::server {

// Starts the member on the opened storage in `parts`, and listens on `addresses`. `quota_bytes` is the store's quota,
// negative for none. `logins` configures the authentication of users. After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenMemberServer(const NodeServer::Parts& parts, BoundAddresses addresses,
                                                             int64_t quota_bytes, LoginOptions logins);

}  // namespace regent::server
