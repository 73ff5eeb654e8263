// Describes an unfinished upgrade for operators, in the status and in the answer of `regent set upgrade=`.
#pragma once

#include <string>

#include "server/healing/health/cluster_status.h"

namespace regent::server {

// The value of the setting: "wait", "hold" or "finish".
std::string UpgradeChoiceName(storage::UpgradeChoice::Kind choice);

// "from 0.3.0 (command format 15) to 0.4.0 (command format 18)"
std::string UpgradeVersionsText(const UpgradeStatus& upgrade);

// For how long the nodes can go back, and which command changes that. REQUIRES: status.upgrade has a value.
std::string RollbackText(const ClusterStatus& status);

}  // namespace regent::server
