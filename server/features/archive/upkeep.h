// The periodic maintenance ("upkeep") of the archive, the cluster's continuous backup. The archive consists of bases,
// which are full copies of the keys, and logs of the changes between them. The objects since one start of the archive
// form a timeline. An upkeep job does up to three things:
//
//   * Verification downloads the newest base, to prove that it can be restored.
//   * Retention ("pruning") deletes the expired bases and logs of the current timeline.
//   * A survey looks for timelines that other clusters write with the same key.
//
// The leader's ArchiveLead decides which of these are due. A job blocks for as long as its downloads take, so it runs
// on a loop of its own, beside the uploads.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "storage/archive/bucket.h"
#include "storage/archive/catalog.h"
#include "storage/archive/verify.h"
#include "storage/cluster/archive_rows.h"

namespace regent::server {

// Detects that another cluster writes to the same archive (continuous backup) with the same encryption key.
//
// Each start of the archive begins a timeline, a separate set of objects in the bucket. A restored cluster also begins
// a new timeline. If a timeline began after the last upload of another timeline, it "replaces" that other timeline, and
// restores prefer it. But a restored cluster may be only a rehearsal, while the original cluster still runs. The next
// restore may then choose the wrong timeline, or fail as ambiguous. The leader uses these functions to warn the
// operator.
//
// In all functions, `own` is the ID of this cluster's timeline.

// For each timeline's ID, the first and the last restore point (archived revision) in the bucket. The first is that of
// the oldest base, a full copy of the keys.
using TimelineEnds = std::map<uint64_t, storage::RestorableSpan>;

// Finds all timelines that have the same key as `own`, without listing all their objects. `known` is the previous
// result; a timeline that has not grown since then takes two requests. For `own`, only the oldest base is looked up.
// Blocks.
absl::StatusOr<TimelineEnds> SurveyTimelines(storage::Bucket& bucket, uint64_t own, const TimelineEnds& known);

// Returns a warning about another timeline that `own` does not replace, or an empty string if there is none. Pure.
std::string RivalText(const TimelineEnds& timelines, uint64_t own);
// Whether a restore would prefer another timeline to `own`, if `own` ends with the restore point `last`. Pure.
bool IsReplaced(const TimelineEnds& timelines, uint64_t own, const storage::RestorePoint& last);

struct UpkeepJob {
  storage::ArchiveKey key;
  uint64_t timeline = 0;              // the current timeline
  storage::ArchiveProgress progress;  // names the newest base, the last verified base, and the gaps in the logs
  // Whether to verify the newest base. The job also replays the logs from the last verified base to the newest base and
  // compares the result, unless there is a gap between the two.
  bool verifies = false;
  // Whether to run retention. The job skips it if the verification finds damage.
  bool prunes = false;
  int64_t keep_seconds = 0;               // the retention period
  int64_t now = 0;                        // Unix seconds
  std::optional<TimelineEnds> timelines;  // the result of the previous survey; nullopt: do not survey
};

struct UpkeepResult {
  absl::Status verified;                        // DataLoss: the archive is damaged. Also OK if verification did not run
  absl::Status pruned;                          // also OK if retention did not run
  std::optional<storage::RestorePoint> oldest;  // the oldest base that retention keeps; nullopt: not determined
  std::optional<TimelineEnds> timelines;        // nullopt: the survey did not run, or failed
};

// Runs the job, and blocks until it has ended. `scratch` is the place for the verification's temporary file.
UpkeepResult RunUpkeep(const UpkeepJob& job, storage::Bucket& bucket, const storage::ScratchFile& scratch);

}  // namespace regent::server
