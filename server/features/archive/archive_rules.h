// The rules of the archive (the cluster's continuous backup), as pure functions: which clock to trust, how far the
// archive can be restored, when a new full copy is due, and what retention may delete.
//
// A restore point is a numbered revision up to which the cluster has agreed to archive. Its log has the changes since
// the previous restore point, and a base is a full copy of the keys at a restore point. `progress.restorable` is the
// newest restore point that the uploaded logs reach from a base. A hole is a period that cannot be restored, because
// logs are missing.
//
// Times are Unix seconds; in a restore point, 0 means unknown.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "storage/archive/names.h"
#include "storage/cluster/archive_rows.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {

inline constexpr int64_t kDaySeconds = int64_t{24} * 3600;
// If two consecutive times in the archive are more than this far apart, a clock counts as wrong, because a running
// archive has a restore point at least every week.
inline constexpr int64_t kTimeStepMax = 30 * kDaySeconds;
// The progress records at most this many holes. Beyond that, the oldest two are merged.
inline constexpr size_t kHolesMax = 16;

// Chooses the current time for restore points from the machine's clock `own` and the bucket's clock. The machine's
// clock is more precise, so it is used while the two agree within 5 seconds; otherwise the bucket's clock wins. If the
// bucket's time is unknown, returns `own`, or nullopt if `own` is more than 5 seconds before or more than kTimeStepMax
// after a known time `last_restore_point`.
std::optional<double> ChooseTime(double own, std::optional<double> bucket, int64_t last_restore_point);
// Estimates the bucket's time at the end of a request that took `took` seconds, and whose response showed the second
// `shown`. Returns the previous estimate `assumed` if that is consistent with the response. Otherwise returns the
// latest possible time, because timestamps that are too early would bring later writes into a point-in-time restore.
double BucketTime(int64_t shown, double took, double assumed);

// Logs that are completely in the bucket, by the numbers of their restore points.
using StoredLogs = std::map<uint64_t, storage::Series>;
// Selects the complete logs from a list of the bucket.
StoredLogs CompleteLogs(const std::vector<storage::Series>& listed);
// Returns the last restore point that `logs` reach from `from` without a gap; `from` itself if the next log is missing.
storage::RestorePoint Follow(storage::RestorePoint from, const StoredLogs& logs);

// Advances `progress.restorable` as far as `logs` reach, and removes the logs up to there from `logs`.
void AddLogs(StoredLogs& logs, storage::ArchiveProgress& progress);
// Records a newly uploaded base in `progress`, and a hole if the logs did not reach that base. Then calls AddLogs.
void AddBase(const storage::Series& base, StoredLogs& logs, storage::ArchiveProgress& progress);

// Corrects `progress` to match the bucket. `bases` lists the bucket's bases from `progress.base` on, and `logs` its
// logs from `progress.checked` on. If the newest base is missing, nothing is restorable.
void Reconcile(const std::vector<storage::Series>& bases, StoredLogs& logs, storage::ArchiveProgress& progress);

// Returns this cluster's restore point with the given number, if the store still keeps it.
using OwnRestorePoint = absl::FunctionRef<std::optional<storage::RestorePoint>(uint64_t number)>;
// Detects a second writer, such as a cloned cluster: returns a listed base or log that does not belong to this
// cluster's restore points, if there is one. `state` must have been read after the bucket was listed.
std::optional<storage::Series> FindForeign(const std::vector<storage::Series>& listed,
                                           const storage::ArchiveState& state, OwnRestorePoint own);

// Whether a new base is due although no log is missing. A new base shortens restores, and lets retention delete older
// objects. It is due when the last base is a week old, or as old as a quarter of the retention period. It is also due
// when the logs since the last base are larger than both that base and `log_bytes_min`. But it is never due within 10
// of the archive's intervals after the last base.
bool IsBaseDue(const storage::ArchiveProgress& progress, const storage::ArchiveSettings& settings,
               uint64_t log_bytes_min, int64_t now);

// Returns the oldest base that retention must keep: the newest base that is older than `keep_seconds`, because a
// restore to the beginning of the retention period starts from it. The last element of `bases` is never chosen, so at
// least two bases remain. A jump in time above kTimeStepMax adds nothing to the age of the bases before it, so that a
// wrong clock does not expire them. nullopt: nothing may be deleted. REQUIRES: `bases` is in ascending order.
std::optional<storage::RestorePoint> FirstKept(const std::vector<storage::RestorePoint>& bases, int64_t keep_seconds,
                                               int64_t now);

}  // namespace regent::server
