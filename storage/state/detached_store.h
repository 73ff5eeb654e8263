// A store that begins a new cluster, with data from a backup or from etcd's database file. The whole data counts as one log
// entry, which the log itself does not contain.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr raft::Index kImportedIndex{1};
inline constexpr raft::Term kImportedTerm{1};

// Detaches a copy of a member's store from its cluster. Keys with their history, leases and alarms stay. Members, settings,
// tokens and the state of the archive are removed. The same backup gives the same store on every member.
//
// Above 0, `bump_revision` works as in RaiseRevision (compaction.h). Returns the revision of the store. If it is
// interrupted, the store is useless: delete it.
absl::StatusOr<int64_t> DetachStore(Engine& engine, int64_t bump_revision);

}  // namespace regent::storage
