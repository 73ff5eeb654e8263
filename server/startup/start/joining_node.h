// What a node needs in order to ask for a place in a cluster (join_client.h).
#pragma once

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"
#include "server/transport/messages/join_request.h"
#include "server/transport/peer/join_token.h"
#include "storage/disk/files.h"

namespace regent::server {

// Without a secret and a key, which JoinCluster adds.
JoinRequest MakeJoinRequest(const Settings& settings, storage::Files& files);

// The value of --join, or of the file that it names.
absl::StatusOr<JoinTarget> ReadJoinTarget(const Settings& settings);
// An error if this node has no key with which it can join.
absl::Status CheckJoinKey(const Settings& settings);

// Refuses a wrong --join before anything is written. Does nothing if the node has data, which then does not join.
absl::Status CheckJoinTarget(const Settings& settings, storage::Files& files);

}  // namespace regent::server
