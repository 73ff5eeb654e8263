// The decisions of the archiver, as pure functions. Times are as in storage/cluster/archive_rows.h.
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
// A longer step between two times is taken for a wrong clock. A running archive has a restore point every week.
inline constexpr int64_t kTimeStepMax = 30 * kDaySeconds;
inline constexpr size_t kHolesMax = 16;  // then the oldest two count as one

// The time for restore points. The machine's clock is more exact than the bucket's, so it counts while the two agree. Without an answer
// of the bucket, it counts if it fits the time of the last restore point. nullopt: no clock can be trusted.
std::optional<double> ChooseTime(double own, std::optional<double> bucket, int64_t last_restore_point);
// The bucket's time after a request that has taken `took` seconds, during which its clock showed the second `shown`. It is
// `assumed` if that fits. Otherwise it is as late as possible, because early notes would bring later writes into a restore.
double BucketTime(int64_t shown, double took, double assumed);

using StoredLogs = std::map<uint64_t, storage::Series>;  // complete ones, by number
StoredLogs CompleteLogs(const std::vector<storage::Series>& listed);
// The last restore point to which the logs lead from `from`.
storage::RestorePoint Follow(storage::RestorePoint from, const StoredLogs& logs);

// Both move `restorable` as far as possible, and remove the logs that it has passed.
void AddLogs(StoredLogs& logs, storage::ArchiveProgress& progress);
void AddBase(const storage::Series& base, StoredLogs& logs, storage::ArchiveProgress& progress);

// Corrects the progress by lists of the bases from its `base` on, and of the logs from its `checked` on. Without its base,
// nothing is restorable.
void Reconcile(const std::vector<storage::Series>& bases, StoredLogs& logs, storage::ArchiveProgress& progress);

// A listed series that another history has written. `own` returns the cluster's restore point of a number, if it is still kept. The
// cluster's state must have been read after the list.
using OwnRestorePoint = absl::FunctionRef<std::optional<storage::RestorePoint>(uint64_t number)>;
std::optional<storage::Series> FindForeign(const std::vector<storage::Series>& listed,
                                           const storage::ArchiveState& state, OwnRestorePoint own);

// Whether a log without a hole should get a new base. It shortens restores, and lets retention go on.
bool IsBaseDue(const storage::ArchiveProgress& progress, const storage::ArchiveSettings& settings,
               uint64_t log_bytes_min, int64_t now);

// The oldest base that retention keeps: the newest one that is older than `keep_seconds`, but never the last. A step above
// kTimeStepMax adds nothing to the age of the bases before it. Nullopt: nothing may be deleted. REQUIRES: `bases` ascend.
std::optional<storage::RestorePoint> FirstKept(const std::vector<storage::RestorePoint>& bases, int64_t keep_seconds,
                                               int64_t now);

}  // namespace regent::server
