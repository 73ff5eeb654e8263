// A store that begins a new cluster, with data from a backup or from etcd's database file. The whole data counts as one log
// entry, which the log itself does not contain.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/cluster/healing_records.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr raft::Index kImportedIndex{1};
inline constexpr raft::Term kImportedTerm{1};

// How the new cluster begins.
struct RestoredState {
  int64_t revision = 0;  // if the store's revision is lower, it rises to this one, as in RaiseRevision (compaction.h)
  SettingMap settings;
  std::string
      version;  // of this program; needed with `settings`, for which the store's command format may have to rise
};

// Detaches an imported store, or a copy of a member's store, from its cluster. Keys with their history, leases and alarms
// stay. Members, settings, tokens and the state of the archive are removed. The same data and the same `state` give the same
// store on every member.
//
// Returns the revision of the store. If the function is interrupted, the store is useless: delete it.
absl::StatusOr<int64_t> DetachStore(Engine& engine, const RestoredState& state = {});

}  // namespace regent::storage
