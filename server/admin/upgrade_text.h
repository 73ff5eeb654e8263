// Describes an unfinished upgrade for operators, in the status and in the answer of `regent set upgrade=`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The value of the setting: "wait", "hold" or "finish".
std::string UpgradeChoiceName(storage::UpgradeChoice::Kind choice);

// "from 0.3.0 (command format 15) to 0.4.0 (command format 18)"
std::string UpgradeVersionsText(const UpgradeStatus& upgrade);

// For how long the nodes can go back, and which command changes that. REQUIRES: status.upgrade has a value.
std::string RollbackText(const ClusterStatus& status);

// The names of the nodes that must be upgraded, started or removed before a feature of this command format can be used.
// Unlike ClusterStatus::format_held_by, it leaves out a member that is merely down if the cluster already has the format.
std::vector<std::string> OutdatedNodes(const ClusterStatus& status, uint8_t format);

}  // namespace regent::server
