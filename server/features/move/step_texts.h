// A live move (an online migration from a running etcd or kine) has two drastic steps: the *switch*, at which Regent
// takes over, and the *way back*, on which the operator restores etcd from Regent's snapshot. These pure functions
// write the explanations that `regent move` prints before such a step changes anything, also in a dry run.
#pragma once

#include <cstdint>
#include <string>

#include "server/healing/health/cluster_status.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// The text after the checks for a switch have passed: what they have shown, what changes for clients, and how to undo
// the switch. `compacts`: this node has automatic compaction.
std::string SwitchText(const storage::MoveRecord& move, const ClusterStatus& cluster, bool compacts);

// The text for the way back: the quota that etcd needs for `bytes` of data, and the command that restores the snapshot
// `file` on each member of etcd. `has_users`: authentication is enabled.
std::string WayBackText(const storage::MoveRecord& move, int64_t bytes, bool has_users, const std::string& file);

}  // namespace regent::server
