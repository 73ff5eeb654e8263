// Searches the archive (the cluster's continuous backup) for the deletions that an operator wants to revert with
// `regent archive undo`. The scope of an undo is a Kubernetes namespace or a key prefix, and its target is the past
// state from which the keys return. FindDeletion finds the default target, and FindEarlierRemovals shows whether an
// earlier target would bring back more keys.
//
// Both download logs, each of which has the changes of one interval, and block meanwhile. Errors: DataLoss for a
// missing or damaged object, and the errors of the bucket (storage/archive/archive_reader.h).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/function_ref.h"
#include "server/features/undo/undo_messages.h"
#include "storage/archive/archive_reader.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// Limits a search, so that a mistyped name does not download the whole archive.
struct DeletionSearchLimits {
  size_t logs_max = 10'080;  // a week at the default interval
  uint64_t bytes_max = uint64_t{1} << 30;
};

// Returns the revision at which the last deletion of `scope` began, as deletion_rules.h defines it. Reads the logs of
// `history` backwards, and calls `on_reached` before each log, for a progress display. Stops at a gap in the logs,
// because the last deletion may lie in that gap. NotFound: the message says how far the search got.
absl::StatusOr<int64_t> FindDeletion(const storage::ArchiveSource& source, const storage::ArchiveHistory& history,
                                     const UndoScope& scope, const DeletionSearchLimits& limits,
                                     absl::FunctionRef<void(const storage::RestorePoint&)> on_reached);

// The maximum number of keys in EarlierRemovals. Further keys are left out.
inline constexpr size_t kEarlierRemovalsMax = 10'000;
// Keys that the undo would miss, because their deletion happened or began shortly before the target. For example, an
// operator has deleted some objects by hand, and then run `kubectl delete namespace`. Objects that controllers usually
// generate, such as pods, do not count.
struct EarlierRemovals {
  std::map<std::string, int64_t> revisions;  // for each key, the revision at which its removal began
  // The revision of the first removal since the last creation of a key (generated objects aside). The operator is
  // offered the state just before it as another target. 0: there is no such removal.
  int64_t begun = 0;
};
// Finds the removals within `scope` in about the last quarter of an hour up to `target`. Skips damaged logs.
absl::StatusOr<EarlierRemovals> FindEarlierRemovals(const storage::ArchiveSource& source,
                                                    const storage::RestorePlan& target, const UndoScope& scope);

}  // namespace regent::server
