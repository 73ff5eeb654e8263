// Sets the metrics that keep their value for as long as the process runs.
#pragma once

#include "server/base/config/settings.h"
#include "server/base/runtime/metrics.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// Sets the metrics for the versions and the feature gates. For every node, also for a spare, which has no data.
void PublishVersions(const Settings& settings, Metrics& metrics);

// Sets the metrics for the member's ID, and for the number and the last time of the repairs of its data.
void PublishMember(const NodeStorage& storage, Metrics& metrics);

}  // namespace regent::server
