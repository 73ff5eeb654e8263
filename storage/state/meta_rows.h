// The rows of alarms and of the command format, for the state machine. A malformed row ends the process.
#pragma once

#include <set>

#include "api/contract/results.h"
#include "storage/cluster/format_row.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

std::set<api::AlarmMember> LoadAlarms(const Engine& engine);
ClusterFormat LoadFormat(const Engine& engine);

// Switches between the two forms of the format's row (format_row.h). Empty if the format keeps earlier programs out anyway.
Mvcc::UnfinishedMark UnfinishedMarkOf(const ClusterFormat& format);

}  // namespace regent::storage
