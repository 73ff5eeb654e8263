// Describes an unfinished upgrade for operators, in the status and in the answer of `regent set upgrade=`.
#pragma once

#include <string>

#include "server/admin/status_document.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The value of the setting: "wait", "hold" or "finish".
std::string UpgradeChoiceName(storage::UpgradeChoice::Kind choice);

// For how long the nodes can go back, and which command changes that. REQUIRES: status.upgrade has a value.
std::string RollbackText(const ClusterStatus& status);

// The section warns of a format that is older than the previous release's, and of running nodes that have not been
// upgraded. It is empty without an upgrade.
StatusSection DescribeUpgrade(const ClusterStatus& status);

}  // namespace regent::server
