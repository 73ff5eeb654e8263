// Besides the keys, the store has rows with metadata of the cluster. With these functions, the state machine loads two
// kinds of them when it opens a store: the raised alarms, such as NOSPACE, and the *command format*, the version of the
// log's commands that the cluster has agreed to use. A malformed row ends the process.
#pragma once

#include <set>

#include "api/contract/results.h"
#include "storage/cluster/format_row.h"
#include "storage/engine/engine.h"

namespace regent::storage {

std::set<api::AlarmMember> LoadAlarms(const Engine& engine);
ClusterFormat LoadFormat(const Engine& engine);  // format 1 if the store has no such row

}  // namespace regent::storage
