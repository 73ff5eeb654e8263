// Searches an archive for the deletions that an operator wants to undo.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "server/features/undo/undo_messages.h"
#include "storage/archive/archive_reader.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// A mistyped name must not download the whole archive.
struct DeletionSearchLimits {
  size_t logs_max = 10'080;  // a week at the default interval
  uint64_t bytes_max = uint64_t{1} << 30;
};

// Reads backwards until DeletionRules has the revision at which the deletion began. It stops at a hole, which may hide a later
// deletion. NotFound: the message says how far it has searched. Other errors: as in archive_reader.h.
absl::StatusOr<int64_t> FindDeletion(const storage::ArchiveSource& source, const storage::ArchiveHistory& history,
                                     const UndoScope& scope, const DeletionSearchLimits& limits,
                                     absl::FunctionRef<void(const storage::RestorePoint&)> on_reached);

// The keys that were removed in about the last quarter of an hour up to the target, as before `kubectl delete namespace`, with the
// revisions at which that began. Only the first kEarlierRemovalsMax count. Damaged logs are left out.
inline constexpr size_t kEarlierRemovalsMax = 10'000;
struct EarlierRemovals {
  std::map<std::string, int64_t> revisions;  // by key
  int64_t begun = 0;                         // the first of them after which no such key was created; 0: none
};
absl::StatusOr<EarlierRemovals> FindEarlierRemovals(const storage::ArchiveSource& source,
                                                    const storage::RestorePlan& target, const UndoScope& scope);

}  // namespace regent::server
