// The server of a node without data (server/app/spare_runtime.h): a front whose methods forward all calls
// (server/transport/forward/forwarder.h). Operators' commands go to a member, too.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/app/process/addresses.h"
#include "server/app/process/node_server.h"
#include "server/transport/forward/grpc_client.h"

namespace regent::server {

// After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenSpareServer(const NodeServer::Parts& parts, BoundAddresses addresses);

// Also for a member. Errors name the unreadable file.
absl::StatusOr<OpenMemberChannel> ChannelsToMembers(const NodeServer::Parts& parts, GrpcClient& client);

}  // namespace regent::server
