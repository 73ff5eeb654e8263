// One run of `regent archive undo`. It archives the latest changes, chooses the target, reads the keys and prints the plan of
// undo_rules.h. If the order says so, undo_writer.h then carries that out. Nothing is written until all keys have been read.
//
// An undo is taken back with the same scope and target: that deletes the keys within its span that are as the archive has them.
#pragma once

#include <functional>
#include <memory>

#include "api/service/backend.h"
#include "server/features/archive/archive_control.h"
#include "server/features/undo/undo_messages.h"
#include "server/features/undo/undo_progress.h"
#include "storage/archive/replay.h"

namespace regent::server {

struct UndoParts {
  api::Backend& backend;
  ArchiveControl& archive;
  storage::ScratchFile scratch;
  std::function<std::unique_ptr<storage::Bucket>(const BucketOptions&)> open_bucket;
};

// Blocks. The message of an error is for the operator.
absl::Status RunUndoJob(const UndoParts& parts, const UndoOrder& order, UndoProgress& progress);

}  // namespace regent::server
