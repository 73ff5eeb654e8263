// The rules of history_guard.h. Pure functions.
#pragma once

#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/replica/mutants.h"

namespace regent::server {

// Whether no log can contain both `entry` and the entries that a store has applied. `terms`: the store's newest ones
// (storage/cluster/healing_records.h). They may reach beyond `applied`. False if they cannot tell.
bool Conflicts(const std::vector<raft::TermRun>& terms, raft::Index applied, raft::LogEnd entry);

struct FloorFacts {
  raft::LogEnd applied;                  // the newest entry that any member is known to have applied
  bool awaits_reports = false;           // after a start
  bool outdated = false;                 // this member's disk went back in time
  std::optional<raft::LogEnd> best_log;  // of all voters; nullopt: one of them does not respond
};

// For raft::Core::SetFloor.
raft::LogEnd ChooseFloor(const FloorFacts& facts, const NodeMutants& mutants = {});

}  // namespace regent::server
