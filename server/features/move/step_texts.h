// What the switch and the way back tell the operator before they change anything. All functions are pure.
#pragma once

#include <cstdint>
#include <string>

#include "server/healing/health/cluster_status.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// After a check that has passed: its proof, what changes for clients, and how to undo the switch. `compacts`: as in MoveParts.
std::string SwitchText(const storage::MoveRecord& move, const ClusterStatus& cluster, bool compacts);

// The quota that etcd needs for `bytes` of data, and the command that restores `file` on each of its members.
std::string WayBackText(const storage::MoveRecord& move, int64_t bytes, bool has_users, const std::string& file);

}  // namespace regent::server
