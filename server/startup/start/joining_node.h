// The new node's side of joining a cluster: reads and checks the node's settings, and builds its join request.
// join_client.h sends the request. The flag --join holds a member's address and a join token, or names a file that
// holds them.
#pragma once

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/join_token.h"
#include "storage/disk/files.h"

namespace regent::server {

// The request with this node's name, zone, peer URLs and free disk space. JoinCluster adds the token's secret and the
// node's key.
JoinRequest MakeJoinRequest(const Settings& settings, storage::Files& files);

// Parses the value of --join, or the contents of the file that it names.
absl::StatusOr<JoinTarget> ReadJoinTarget(const Settings& settings);
// A node can join only with a key pair that it generates itself. InvalidArgument if the settings rule that out, as
// --peer-cert-file does.
absl::Status CheckJoinKey(const Settings& settings);

// Refuses an unusable --join early, before the start writes anything. Checks nothing if the node has data or a record
// of its cluster, because the node then does not depend on the flag.
absl::Status CheckJoinTarget(const Settings& settings, storage::Files& files);

}  // namespace regent::server
