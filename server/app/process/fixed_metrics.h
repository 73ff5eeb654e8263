// Sets the metrics that keep their value for as long as the process runs.
#pragma once

#include "server/base/config/settings.h"
#include "server/base/runtime/metrics.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// Sets the metrics for the versions and the feature gates. For every node, also for a spare, which has no data.
void PublishVersions(const Settings& settings, Metrics& metrics);

// Sets the metrics for the member's ID and for its repairs, in which it has replaced its damaged data from other
// members: how many there were, and when the last one was.
void PublishMember(const NodeStorage& storage, Metrics& metrics);

}  // namespace regent::server
