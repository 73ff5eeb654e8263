// Besides the keys, the store has rows with metadata of the cluster. With these functions, the state machine loads two
// kinds of them when it opens a store: the raised alarms, such as NOSPACE, and the *command format*, the version of the
// log's commands that the cluster has agreed to use. A malformed row ends the process.
#pragma once

#include <set>

#include "api/contract/results.h"
#include "storage/cluster/format_row.h"
#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"

namespace regent::storage {

std::set<api::AlarmMember> LoadAlarms(const Engine& engine);
ClusterFormat LoadFormat(const Engine& engine);  // format 1 if the store has no such row

// Returns two writes with which Mvcc keeps old versions of Regent from opening a store that has a half-applied log
// entry. A large entry is written in several batches, so a crash can leave it unfinished, and versions that read only
// formats below 6 (kWorkLimitFormat) cannot recover from that correctly. The write `set` gives the format's row a form
// that those versions refuse, and `clear` restores the normal form when the entry ends (storage/cluster/format_row.h).
// Both are empty if `format` is 6 or higher, which keeps those versions out anyway.
Mvcc::UnfinishedMark UnfinishedMarkOf(const ClusterFormat& format);

}  // namespace regent::storage
