// Chooses the state that a restore yields, and the series that lead to it.
//
//   target      state
//   none        the newest restore point. It is refused if a finished series lies behind a missing object
//   a revision  that revision, with the users of the last restore point that does not exceed it
//   a time      the note or restore point with the latest time up to that second; of several, the last one
//
// A timeline that is replaced (catalog.h) is passed over, with a warning. If several histories remain and differ at the target, the
// operator must choose.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/archive/archive_reader.h"
#include "storage/archive/catalog.h"

namespace regent::storage {

struct RestoreTarget {
  std::optional<int64_t> revision;
  std::optional<int64_t> time;  // Unix seconds; not together with `revision`
  uint64_t timeline = 0;        // or the ID of any restore point of a branch; 0: any
  bool operator==(const RestoreTarget&) const = default;
};

struct RestorePlan {
  uint64_t history = 0;  // ArchiveHistory::id
  int64_t revision = 0;
  int64_t time = 0;          // at which the store had this revision; 0: unknown
  int64_t revision_max = 0;  // that the store may have had at the target's time; 0: the notes are exact
  // They follow each other. The first has a complete base, and the others have complete logs.
  std::vector<ArchivedRestorePoint> restore_points;
  bool reaches_last_restore_point = true;  // otherwise the state lies within the last log
  bool is_by_revision = false;             // then a damaged log without revisions at the end is only a warning
  int64_t highest_revision = 0;            // of the whole archive
  std::vector<std::string> warnings;

  // The indexes of the restore points whose bases lead to the state, newest first.
  std::vector<size_t> Bases() const;
  uint64_t DownloadBytes() const;  // if the newest base is intact
};

// Only a time makes it read objects. OutOfRange: the target is in a hole, or outside the archive; the message names the nearest
// states. FailedPrecondition: the message lists the choices for --timeline. DataLoss: an object is missing or damaged.
absl::StatusOr<RestorePlan> PlanRestore(const ArchiveSource& source, const Catalog& catalog,
                                        const RestoreTarget& target);

}  // namespace regent::storage
