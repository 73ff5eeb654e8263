#include "server/features/archive/upkeep.h"

#include <algorithm>
#include <vector>

#include "api/contract/status_macros.h"
#include "server/features/archive/archive_rules.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

// The steps double until one leads beyond the last log, and then halve.
absl::StatusOr<storage::RestorePoint> FindLastRestorePoint(storage::Bucket& bucket, uint64_t timeline,
                                                           storage::RestorePoint last) {
  bool grows = true;
  for (uint64_t step = 1; step > 0; step = grows ? 2 * step : step / 2) {
    REGENT_ASSIGN_OR_RETURN(const std::optional<storage::ObjectName> later,
                            storage::FirstName(bucket, timeline, storage::SeriesKind::kLog, last.number + step));
    grows &= later.has_value();
    if (later.has_value()) last = later->series.restore_point;
  }
  return last;
}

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

absl::StatusOr<TimelineEnds> SurveyTimelines(storage::Bucket& bucket, uint64_t own, const TimelineEnds& known) {
  constexpr size_t kFingerprintDigits = 8, kTimelineDigits = 16;
  const std::string prefix = storage::ToHex(own).substr(0, kFingerprintDigits);
  TimelineEnds found;
  for (std::string after;;) {
    REGENT_ASSIGN_OR_RETURN(const storage::ListedPage page, bucket.List(prefix, after, 1));
    if (page.objects.empty()) return found;
    const std::string& text = page.objects.front().name;
    const std::optional<storage::ObjectName> name = storage::ParseObjectName(text);
    after = name.has_value() ? text.substr(0, kTimelineDigits) + "0" : text;  // '0' follows '/'
    if (!name.has_value() || name->series.kind != storage::SeriesKind::kBase) continue;
    const auto& [timeline, kind, first] = name->series;
    storage::RestorableSpan& ends = found[timeline] = {first, first};
    if (const auto before = known.find(timeline); before != known.end()) ends.to = std::max(first, before->second.to);
    if (timeline == own) continue;
    REGENT_ASSIGN_OR_RETURN(ends.to, FindLastRestorePoint(bucket, timeline, ends.to));
  }
}

std::string RivalText(const TimelineEnds& timelines, uint64_t own) {
  const auto ours = timelines.find(own);
  for (const auto& [timeline, ends] : timelines) {
    if (ours == timelines.end() || timeline == own || storage::Replaces(ours->second.from, ends.to)) continue;
    return "another timeline, " + storage::ToHex(timeline) + ", began at " + storage::SecondText(ends.from.time) +
           " and has not ended before this cluster's, " + storage::ToHex(own) +
           ". So a restore without --timeline may fail, or take the wrong one. If one of the two clusters is a "
           "rehearsal or a copy, "
           "stop that cluster's archive, and delete the folder of that cluster's timeline from the bucket";
  }
  return "";
}

bool IsReplaced(const TimelineEnds& timelines, uint64_t own, const storage::RestorePoint& last) {
  return std::ranges::any_of(
      timelines, [&](const auto& one) { return one.first != own && storage::Replaces(one.second.from, last); });
}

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
