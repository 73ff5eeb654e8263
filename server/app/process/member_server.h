// The server of a node with data: the loops, the member (server/app/member_runtime.h), the services and the front.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "server/app/process/addresses.h"
#include "server/app/process/node_server.h"
#include "server/transport/auth/logins.h"

namespace regent::server {

// After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenMemberServer(const NodeServer::Parts& parts, BoundAddresses addresses,
                                                             int64_t quota_bytes, LoginOptions logins);

}  // namespace regent::server
