// The server of a node without data (server/life/spare_life.h): a front whose methods forward all calls
// (server/forward/forwarder.h). Operators' commands go to a member, too.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/addresses.h"
#include "server/forward/grpc_client.h"
#include "server/node_server.h"

namespace regent::server {

// After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenSpareServer(const NodeServer::Parts& parts, BoundAddresses addresses);

// Also for a member. Errors name the unreadable file.
absl::StatusOr<OpenMemberChannel> ChannelsToMembers(const NodeServer::Parts& parts, GrpcClient& client);

}  // namespace regent::server
