// The server of a node without data (server/life/spare_life.h): a front whose methods forward all calls
// (server/spare/forwarder.h). Operators' commands go to a member, too.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/addresses.h"
#include "server/node_server.h"
#include "server/spare/forwarder.h"

namespace regent::server {

// After an error, nothing is running.
absl::StatusOr<std::unique_ptr<NodeServer>> OpenSpareServer(const NodeServer::Parts& parts, BoundAddresses addresses);

// Without the links; also for a member (server/spare/detour.h). Errors name the unreadable file.
absl::StatusOr<Forwarder::Options> MakeForwarderOptions(const NodeServer::Parts& parts);

}  // namespace regent::server
