// Reads an archive backwards until DeletionRules has an answer.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "server/undo/undo_messages.h"
#include "storage/archive/archive_reader.h"
#include "storage/archive/catalog.h"

namespace regent::server {

// A mistyped name must not download the whole archive.
struct DeletionSearchLimits {
  size_t logs_max = 10'080;  // a week at the default interval
  uint64_t bytes_max = uint64_t{1} << 30;
};

// Returns the revision at which the deletion began. It stops at a hole, which may hide a later deletion. NotFound: the message
// says how far it has searched. Other errors: as in archive_reader.h.
absl::StatusOr<int64_t> FindDeletion(const storage::ArchiveSource& source, const storage::ArchiveHistory& history,
                                     const UndoScope& scope, const DeletionSearchLimits& limits,
                                     absl::FunctionRef<void(const storage::Mark&)> on_reached);

}  // namespace regent::server
