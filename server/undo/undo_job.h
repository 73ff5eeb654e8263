// One run of `regent archive undo`. It archives the latest changes, chooses the target, reads the keys and prints the plan. If
// the order says so, it then creates the absent keys, and checks that they stay.
//
// The keys are written in the order of their former create_revision, each after the one before is committed. An owner thus
// exists before its dependents, which Kubernetes' garbage collector would delete otherwise. This also holds after an
// interruption, and if two members run the same job. Nothing is written until all keys have been read from the archive.
#pragma once

#include "api/service/backend.h"
#include "server/archive/archive_control.h"
#include "server/undo/undo_messages.h"
#include "server/undo/undo_progress.h"
#include "storage/archive/replay.h"

namespace regent::server {

struct UndoParts {
  api::Backend& backend;
  ArchiveControl& archive;
  storage::ScratchFile scratch;
};

// Blocks. The message of an error is for the operator.
absl::Status RunUndoJob(const UndoParts& parts, const UndoOrder& order, UndoProgress& progress);

}  // namespace regent::server
