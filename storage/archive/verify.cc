#include "storage/archive/verify.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::storage {
namespace {

constexpr uint32_t kPagedPartsMax = 6;

absl::Status IgnoreChange(const ArchivedChange&) { return absl::OkStatus(); }

// Replays the base of the first restore point and the logs of the others. If the last restore point has a base, its
// index must agree.
absl::Status VerifyChain(const ArchiveSource& source, std::vector<ArchivedRestorePoint> restore_points,
                         const ScratchFile& scratch) {
  const Series newer = restore_points.size() > 1 ? std::exchange(restore_points.back().base, {}) : Series();
  const int64_t revision = restore_points.back().restore_point().revision;
  const RestorePlan plan{.revision = revision, .restore_points = std::move(restore_points)};
  REGENT_ASSIGN_OR_RETURN(const ReplayedState state,
                          ReplayArchive(source, plan, scratch, {.needs_values = false}, IgnoreChange));
  if (!newer.is_complete) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const SeriesEnd index, ReadSeriesEnd(source, newer));
  if (index.totals == state.totals) return absl::OkStatus();
  return absl::DataLossError(
      "the totals in the object " + newer.Part(newer.parts - 1).Text() + " differ from those of the base " +
      NumberPrefix(newer.id.timeline, SeriesKind::kBase, plan.restore_points.front().restore_point().number) +
      "* and the log between them");
}

absl::StatusOr<Series> FindBase(Bucket& bucket, uint64_t timeline, const RestorePoint& restore_point) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> listed,
                          ListSeries(bucket, NumberPrefix(timeline, SeriesKind::kBase, restore_point.number)));
  const SeriesId id{timeline, SeriesKind::kBase, restore_point};
  const auto found = std::ranges::find(listed, id, &Series::id);
  const Series base = found == listed.end() ? Series{.id = id} : *found;
  if (!base.is_complete) return absl::DataLossError(MissingPartText(base));
  return base;
}

// The restore points from `older` to `newer`, with their logs. The search goes backwards, because other branches may
// be listed.
absl::StatusOr<std::vector<ArchivedRestorePoint>> FindChain(Bucket& bucket, uint64_t timeline,
                                                            const RestorePoint& older, const RestorePoint& newer) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> logs,
                          ListSeries(bucket, timeline, SeriesKind::kLog, older.number + 1, newer.number));
  std::vector<ArchivedRestorePoint> restore_points;
  const auto is_next = [&](const RestorePoint& restore_point) {
    return restore_points.empty() ? restore_point == newer
                                  : restore_points.back().restore_point().Follows(restore_point) &&
                                        restore_point.revision <= restore_points.back().restore_point().revision;
  };
  for (auto log = logs.rbegin(); log != logs.rend(); ++log) {
    if (is_next(log->id.restore_point)) restore_points.push_back({.log = *log});
  }
  if (!is_next(older)) {
    const uint64_t missing = std::max(newer.number - restore_points.size(), older.number + 1);
    return absl::DataLossError("the object " + NumberPrefix(timeline, SeriesKind::kLog, missing) + "* is missing");
  }
  restore_points.push_back({.log = {.id = {timeline, SeriesKind::kLog, older}}});
  std::ranges::reverse(restore_points);
  return restore_points;
}

// An intact archive is downloaded once, by the replays. After a failed replay, its objects are read one by one.
class ArchiveCheck {
 public:
  ArchiveCheck(const ArchiveSource& source, const ScratchFile& scratch) : source_(source), scratch_(scratch) {}

  void CheckNames(const ArchiveHistory& history, bool archive_has_base) {
    if (history.spans.empty()) (archive_has_base ? warnings_ : problems_).insert(MissingBaseText(history));
    bool has_later_series = false;
    for (size_t index = history.restore_points.size(); index-- > 0;) {
      const ArchivedRestorePoint& archived = history.restore_points[index];
      if (archived.base.bytes > 0 && !archived.base.has_end)
        warnings_.insert("a base is unfinished: " + MissingPartText(archived.base));
      has_later_series = has_later_series || archived.log.has_end || archived.base.has_end;
      // Retention, and the spools of former leaders, leave single logs before the oldest base.
      if (history.spans.empty() || archived.restore_point().number <= history.spans.front().from.number) continue;
      const std::optional<std::string> missing = MissingLogText(history, index);
      if (!missing.has_value()) continue;
      has_later_series ? problems_.insert(*missing) : warnings_.insert("the last upload is unfinished: " + *missing);
    }
  }

  absl::Status CheckContent(const ArchiveHistory& history) {
    for (auto first = history.restore_points.begin(); first != history.restore_points.end(); ++first) {
      if (!first->base.is_complete) continue;
      std::vector<ArchivedRestorePoint> chain = {*first};
      for (auto next = first + 1; next != history.restore_points.end() && next->is_continued; ++next) {
        if (chain.emplace_back(*next).base.is_complete) break;
      }
      const absl::Status replayed = VerifyChain(source_, chain, scratch_);
      REGENT_RETURN_IF_ERROR(Note(replayed));
      if (!replayed.ok()) continue;
      read_.insert(first->base.id);
      for (size_t index = 1; index < chain.size(); ++index) read_.insert(chain[index].log.id);
    }
    for (const ArchivedRestorePoint& archived : history.restore_points) {
      for (const Series* series : {&archived.base, &archived.log}) REGENT_RETURN_IF_ERROR(CheckParts(*series));
    }
    return absl::OkStatus();
  }

  absl::Status CheckMisnamed(const Series& series) {
    problems_.insert(MisnamedText(series));
    return CheckParts(series);
  }

  ArchiveFindings Findings() const {
    ArchiveFindings findings{.warnings = {warnings_.begin(), warnings_.end()}};
    for (const std::string& problem : problems_) {
      // The message of a replay repeats that of the object, and adds advice.
      if (!findings.problems.empty() && problem.starts_with(findings.problems.back())) continue;
      findings.problems.push_back(problem);
    }
    return findings;
  }

 private:
  absl::Status CheckParts(const Series& series) {
    if (!read_.insert(series.id).second) return absl::OkStatus();
    for (uint32_t part = 0; part < series.parts; ++part) REGENT_RETURN_IF_ERROR(CheckPart(series.Part(part)));
    return series.is_complete || series.bytes == 0 ? absl::OkStatus() : CheckPartsAfterGap(series);
  }

  absl::Status CheckPartsAfterGap(Series series) {
    const std::string prefix = NumberPrefix(series.id.timeline, series.id.kind, series.id.restore_point.number);
    for (std::string after = series.Part(series.parts).Text();;) {
      REGENT_ASSIGN_OR_RETURN(const ListedPage page, source_.bucket.List(prefix, after, 1000));
      for (const ListedObject& object : page.objects) {
        const std::optional<ObjectName> name = ParseObjectName(object.name);
        if (!name.has_value() || name->series != series.id) continue;
        if (series.has_end && name->part > series.parts) {
          const uint32_t more = name->part - series.parts - 1;
          problems_.insert(MissingPartText(series));
          if (more > 0)
            problems_.insert("the objects from " + series.Part(series.parts).Text() + " to " +
                             series.Part(name->part - 1).Text() + " are missing");
        }
        series.parts = name->part + 1;
        REGENT_RETURN_IF_ERROR(CheckPart(*name));
      }
      if (!page.has_more) return absl::OkStatus();
      after = page.objects.back().name;
    }
  }

  absl::Status CheckPart(const ObjectName& name) { return Note(ReadPart(source_, name, IgnoreChange).status()); }

  absl::Status Note(const absl::Status& status) {
    if (!absl::IsDataLoss(status)) return status;
    problems_.emplace(status.message());
    return absl::OkStatus();
  }

  const ArchiveSource& source_;
  const ScratchFile& scratch_;
  std::set<SeriesId> read_;
  std::set<std::string> problems_;
  std::set<std::string> warnings_;
};

}  // namespace

absl::Status VerifyBase(Bucket& bucket, const ArchiveKey& key, uint64_t timeline, const RestorePoint& older,
                        const RestorePoint& newer, const ScratchFile& scratch) {
  const ArchiveSource source{bucket, key};
  REGENT_ASSIGN_OR_RETURN(const Series base, FindBase(bucket, timeline, newer));
  std::vector<std::string> first_parts(std::min(base.parts, kPagedPartsMax));
  for (uint32_t part = 0; part < first_parts.size(); ++part) first_parts[part] = base.Part(part).Text();
  REGENT_RETURN_IF_ERROR(CheckPaging(bucket, NumberPrefix(timeline, SeriesKind::kBase, newer.number), first_parts));
  REGENT_RETURN_IF_ERROR(ReadBase(source, base, {}, IgnoreChange).status());
  if (older.number == 0) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(std::vector<ArchivedRestorePoint> restore_points, FindChain(bucket, timeline, older, newer));
  REGENT_ASSIGN_OR_RETURN(restore_points.front().base, FindBase(bucket, timeline, older));
  restore_points.back().base = base;
  return VerifyChain(source, std::move(restore_points), scratch);
}

absl::StatusOr<ArchiveFindings> VerifyArchive(const ArchiveSource& source, const Catalog& catalog,
                                              const ScratchFile& scratch) {
  ArchiveCheck check(source, scratch);
  const bool has_base =
      std::ranges::any_of(catalog.histories, [](const ArchiveHistory& one) { return !one.spans.empty(); });
  for (const ArchiveHistory& history : catalog.histories) {
    check.CheckNames(history, has_base);
    REGENT_RETURN_IF_ERROR(check.CheckContent(history));
  }
  for (const Series& series : catalog.misnamed) REGENT_RETURN_IF_ERROR(check.CheckMisnamed(series));
  return check.Findings();
}

}  // namespace regent::storage
