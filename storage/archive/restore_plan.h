// Plans a point-in-time restore: translates the operator's target into an exact revision, and chooses the objects of
// the archive that lead to that revision.
//
// The archive has a restore point (an agreed revision) for each interval with changes. A restore starts from a base,
// which is a full copy of the keys at a restore point, and applies the logs of the later restore points. A log has the
// changes since the previous restore point, and time notes that give the revision at each second.
//
// The target selects the restored state:
//   * No target: the newest restore point that can be restored. If the bucket has the last object of a newer base or
//     log, then objects were lost and not merely still being uploaded, and the plan fails with DataLoss.
//   * A revision: the keys at that revision. Users and roles are archived only at restore points, so they come from the
//     last restore point at or before that revision.
//   * A time: the last known revision at or before that second, according to the time notes and the restore points. If
//     several of these have the same time, the last one in the archive counts.
//
// An archive may hold several histories: each start of the archive begins a timeline (a separate set of objects), and a
// timeline can fork into branches (catalog.h). A timeline that had ended before another began is skipped, with a
// warning. If several histories remain and differ at the target, the operator must choose one with --timeline.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/archive/archive_reader.h"
#include "storage/archive/catalog.h"

namespace regent::storage {

// The state that the operator asks for. Without a revision and a time, this is the newest state.
struct RestoreTarget {
  std::optional<int64_t> revision;
  std::optional<int64_t> time;  // Unix seconds; not together with `revision`
  uint64_t timeline = 0;        // a timeline's ID, or the ID of any restore point of a branch; 0: any
  bool operator==(const RestoreTarget&) const = default;
};

struct RestorePlan {
  uint64_t history = 0;  // the ArchiveHistory::id of the chosen history
  int64_t revision = 0;  // the revision to restore
  int64_t time = 0;      // Unix seconds at which the store had this revision; 0: unknown
  // If the time notes around the target are inexact, the highest revision that the store may have had at the target's
  // time. Otherwise 0.
  int64_t revision_max = 0;
  // Consecutive restore points. The first has a complete base, and the others have complete logs.
  std::vector<ArchivedRestorePoint> restore_points;
  // Whether the state is that of the last restore point. Otherwise the state lies within the last log.
  bool reaches_last_restore_point = true;
  // Whether the target was a revision. If so, and if the keys have reached that revision before a damaged log, the
  // restore only warns, because that log can only have changed users and roles.
  bool is_by_revision = false;
  int64_t highest_revision = 0;       // the highest revision in the whole archive
  std::vector<std::string> warnings;  // for the operator

  // The indexes in `restore_points` of all bases from which the state can be reached, newest first.
  std::vector<size_t> Bases() const;
  // The size of the newest of these bases and of the logs after it: the download, unless that base is damaged.
  uint64_t DownloadBytes() const;
};

// Returns the plan for restoring `target`. Downloads objects only if the target is a time, to read their time notes.
//
// OutOfRange: the target is outside the archive, or in a hole (a period that cannot be restored); the message names the
// nearest restorable states. FailedPrecondition: --timeline is needed or unknown; the message says how to choose it.
// DataLoss: an object is missing or damaged.
absl::StatusOr<RestorePlan> PlanRestore(const ArchiveSource& source, const Catalog& catalog,
                                        const RestoreTarget& target);

// Returns the ArchivedSettings at the last restore point of `plan`, and downloads only the ends of the objects that it needs
// for that. REQUIRES: the plan reaches that restore point.
absl::StatusOr<SettingMap> ReadLastSettings(const ArchiveSource& source, const RestorePlan& plan);

}  // namespace regent::storage
