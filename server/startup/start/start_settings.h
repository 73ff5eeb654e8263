// Completes the parsed flags of a server before its node starts. Some defaults depend on the machine, such as its host
// name and its address, and some on what the data directory remembers of earlier runs.
#pragma once

#include "server/base/config/flags.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/planted/mutants.h"
#include "storage/disk/files.h"

namespace regent::server {

enum class StartedBy : uint8_t {
  kOthers,  // an operator or a supervisor
  kItself,  // the process has restarted itself, so one-time flags (--force-new-cluster) are dropped
};

// Updates `flags`, and only reads the disk. Unless the flags say otherwise, a node that has run with --self-healing
// keeps that mode and its name. Returns whether the node has belonged to a cluster before. Fails if the first node of a
// cluster has several addresses and the operator must choose one (SetHealingDefaults). Also fails if a new node has an
// invalid --zone. `mutants` are deliberate bugs, for tests.
absl::StatusOr<bool> CompleteSettings(storage::Files& files, Machine machine, StartedBy started_by, ParsedFlags& flags,
                                      const NodeMutants& mutants = {});

}  // namespace regent::server
