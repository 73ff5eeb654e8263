// Sets the metrics that keep their value for as long as the process runs.
#pragma once

#include "server/base/config/settings.h"
#include "server/base/runtime/metrics.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// The versions and feature gates, on members and spares.
void PublishVersions(const Settings& settings, Metrics& metrics);

// The member's ID and its past repairs.
void PublishMember(const NodeStorage& storage, Metrics& metrics);

}  // namespace regent::server
