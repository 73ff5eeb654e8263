#include "server/features/archive/upkeep.h"

#include <vector>

#include "api/contract/status_macros.h"
#include "server/features/archive/archive_rules.h"

namespace regent::server {
namespace {

constexpr size_t kDeletionPageNames = 200;

absl::StatusOr<std::vector<storage::RestorePoint>> ListBases(storage::Bucket& bucket, uint64_t timeline, uint64_t first,
                                                             uint64_t last) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<storage::Series> listed,
                          storage::ListSeries(bucket, timeline, storage::SeriesKind::kBase, first, last));
  std::vector<storage::RestorePoint> bases;
  for (const storage::Series& base : listed) {
    if (base.is_complete) bases.push_back(base.id.restore_point);
  }
  return bases;
}

absl::Status VerifyNewestBase(const UpkeepJob& job, storage::Bucket& bucket, const storage::ScratchFile& scratch) {
  const storage::ArchiveProgress& progress = job.progress;
  const uint64_t number = progress.verified_number;
  storage::RestorePoint older;
  if (number != 0 && (progress.holes.empty() || progress.holes.back().to.number <= number)) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<storage::Series> listed,
                            storage::ListSeries(bucket, job.timeline, storage::SeriesKind::kBase, number, number));
    if (listed.empty())
      return absl::DataLossError("the base " + storage::NumberPrefix(job.timeline, storage::SeriesKind::kBase, number) +
                                 " is missing");
    older = listed.front().id.restore_point;
  }
  const absl::Status verified = storage::VerifyBase(bucket, job.key, job.timeline, older, progress.base, scratch);
  return verified.code() == storage::kInColdStorage ? absl::DataLossError(verified.message()) : verified;
}

absl::Status DeleteBelow(storage::Bucket& bucket, uint64_t timeline, storage::SeriesKind kind, uint64_t number) {
  for (std::string after;;) {
    REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page,
                            bucket.List(storage::SeriesFolder(timeline, kind), after, kDeletionPageNames));
    for (const storage::ListedObject& object : page.objects) {
      const std::optional<storage::ObjectName> name = storage::ParseObjectName(object.name);
      if (!name.has_value()) continue;
      if (name->series.restore_point.number >= number) return absl::OkStatus();
      REGENT_RETURN_IF_ERROR(bucket.Delete(object.name));
    }
    if (!page.has_more) return absl::OkStatus();
    after = page.objects.back().name;
  }
}

// The last verified base stays for the next verification. Bases go before logs, so that an interruption leaves no hole.
absl::Status Prune(const UpkeepJob& job, storage::Bucket& bucket, std::optional<storage::RestorePoint>& oldest) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<storage::RestorePoint> bases,
                          ListBases(bucket, job.timeline, 0, job.progress.base.number));
  if (bases.empty()) return absl::OkStatus();
  oldest = bases.front();
  const std::optional<storage::RestorePoint> expired = FirstKept(bases, job.keep_seconds, job.now);
  if (!expired.has_value()) return absl::OkStatus();
  storage::RestorePoint kept = *expired;
  for (const storage::RestorePoint& base : bases) {
    if (base.number == job.progress.verified_number) kept = std::min(kept, base);
  }
  oldest = kept;
  REGENT_RETURN_IF_ERROR(DeleteBelow(bucket, job.timeline, storage::SeriesKind::kBase, kept.number));
  return DeleteBelow(bucket, job.timeline, storage::SeriesKind::kLog, kept.number + 1);
}

}  // namespace

UpkeepResult RunUpkeep(const UpkeepJob& job, storage::Bucket& bucket, const storage::ScratchFile& scratch) {
  UpkeepResult result;
  if (job.verifies) result.verified = VerifyNewestBase(job, bucket, scratch);
  if (job.prunes && !absl::IsDataLoss(result.verified)) result.pruned = Prune(job, bucket, result.oldest);
  if (job.timelines.has_value()) {
    const absl::StatusOr<TimelineEnds> found = SurveyTimelines(bucket, job.timeline, *job.timelines);
    if (found.ok()) result.timelines = *found;
  }
  return result;
}

}  // namespace regent::server
