// Completes the flags of a process with what its machine and its data directory say.
#pragma once

#include "server/base/config/flags.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/planted/mutants.h"
#include "storage/disk/files.h"

namespace regent::server {

enum class StartedBy : uint8_t {
  kOthers,  // an operator or a supervisor
  kItself,  // Ending::Kind::kRestart. The orders that were meant for one start are dropped
};

// Unless the flags say otherwise, a self-healing node stays one, and keeps its name. Only reads. Returns whether the node has
// belonged to a cluster before. Errors: those of SetHealingDefaults.
absl::StatusOr<bool> CompleteSettings(storage::Files& files, Machine machine, StartedBy started_by, ParsedFlags& flags,
                                      const NodeMutants& mutants = {});

}  // namespace regent::server
