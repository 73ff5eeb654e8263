// Verification and retention of the present timeline, and the look at the others. It blocks for as long as the downloads take, so
// it runs as a job beside the uploads.
#pragma once

#include <cstdint>
#include <optional>

#include "server/features/archive/other_timelines.h"
#include "storage/archive/verify.h"
#include "storage/cluster/archive_rows.h"

namespace regent::server {

struct UpkeepJob {
  storage::ArchiveKey key;
  uint64_t timeline = 0;
  storage::ArchiveProgress progress;
  bool verifies = false;  // the newest base; against the last verified one, unless a hole is between them
  bool prunes = false;    // unless the verification finds damage
  int64_t keep_seconds = 0;
  int64_t now = 0;
  std::optional<TimelineEnds> timelines;  // as last seen; nullopt: they are not surveyed
};

struct UpkeepResult {
  absl::Status verified;  // DataLoss: damage
  absl::Status pruned;
  std::optional<storage::RestorePoint> oldest;  // the first base that is kept
  std::optional<TimelineEnds> timelines;
};

UpkeepResult RunUpkeep(const UpkeepJob& job, storage::Bucket& bucket, const storage::ScratchFile& scratch);

}  // namespace regent::server
