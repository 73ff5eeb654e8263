// The production server of a *spare*, a node that holds no data (server/app/spare_runtime.h). A spare has the same
// listeners as a member, but works as a proxy: it forwards its clients' calls (server/transport/forward/forwarder.h)
// and its operator's commands to a member. member_server.h is the counterpart for a node with data.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/app/process/addresses.h"
#include "server/app/process/node_server.h"
#include "server/transport/forward/grpc_client.h"

namespace regent::server {

// Starts the spare, and listens on `addresses`. After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenSpareServer(const NodeServer::Parts& parts, BoundAddresses addresses);

// Returns the function that opens gRPC channels to members, with this node's own certificate and key. A member that
// forwards calls uses it, too. If the certificate is unreadable, the error names its file.
absl::StatusOr<OpenMemberChannel> ChannelsToMembers(const NodeServer::Parts& parts, GrpcClient& client);

}  // namespace regent::server
