// Joins the cluster that --join names, before this node has any data.
#pragma once

#include "absl/status/statusor.h"
#include "server/config/settings.h"
#include "server/peer/join_token.h"
#include "server/replica/join_request.h"
#include "server/start/pause.h"
#include "storage/disk/files.h"

namespace regent::server {

// Without a secret and a key, which JoinCluster adds.
JoinRequest MakeJoinRequest(const Settings& settings);

// Refuses a wrong --join before anything is written. Does nothing if the node has data, which then does not join.
absl::Status CheckJoinTarget(const Settings& settings, storage::Files& files);

// Blocks until the cluster answers. If the cluster cannot be reached, tries again for a minute, and waits with `pause` in
// between (null: fails at once). Nothing is written but this node's key, so a join that was cut off can be repeated.
// Errors have texts for the operator and never contain the token.
// kBrief is for a node that has another way into a cluster: it tries an unreachable one once, for a few seconds.
enum class JoinPatience : uint8_t { kFull, kBrief };
absl::StatusOr<JoinAnswer> JoinWithToken(const Settings& settings, const Pause& pause,
                                         JoinPatience patience = JoinPatience::kFull);

// The same with a given target. If it has no secret, the cluster must know this node's key (returning.h).
absl::StatusOr<JoinAnswer> JoinThrough(const Settings& settings, const JoinTarget& target, const Pause& pause,
                                       JoinPatience patience = JoinPatience::kFull);

}  // namespace regent::server
