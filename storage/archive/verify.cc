#include "storage/archive/verify.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::storage {
namespace {

constexpr uint32_t kPagedPartsMax = 6;

absl::Status IgnoreChange(const ArchivedChange&) { return absl::OkStatus(); }

// Replays the base of the first mark and the logs of the others. If the last mark has a base, its index must agree.
absl::Status VerifyChain(const ArchiveSource& source, std::vector<ArchivedMark> marks, const ScratchFile& scratch) {
  const Series newer = marks.size() > 1 ? std::exchange(marks.back().base, {}) : Series();
  const int64_t revision = marks.back().mark().revision;
  const RestorePlan plan{.revision = revision, .marks = std::move(marks)};
  REGENT_ASSIGN_OR_RETURN(const ReplayedState state,
                          ReplayArchive(source, plan, scratch, {.needs_values = false}, IgnoreChange));
  if (!newer.is_complete) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const SeriesEnd index, ReadSeriesEnd(source, newer));
  if (index.totals == state.totals) return absl::OkStatus();
  return absl::DataLossError("the totals in the object " + newer.Part(newer.parts - 1).Text() +
                             " differ from those of the base " +
                             NumberPrefix(newer.id.timeline, SeriesKind::kBase, plan.marks.front().mark().number) +
                             "* and the log between them");
}

absl::StatusOr<Series> FindBase(Bucket& bucket, uint64_t timeline, const Mark& mark) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> listed,
                          ListSeries(bucket, NumberPrefix(timeline, SeriesKind::kBase, mark.number)));
  const SeriesId id{timeline, SeriesKind::kBase, mark};
  const auto found = std::ranges::find(listed, id, &Series::id);
  const Series base = found == listed.end() ? Series{.id = id} : *found;
  if (!base.is_complete) return absl::DataLossError(MissingPartText(base));
  return base;
}

// The marks from `older` to `newer`, with their logs. The search goes backwards, because other branches may be listed.
absl::StatusOr<std::vector<ArchivedMark>> FindChain(Bucket& bucket, uint64_t timeline, const Mark& older,
                                                    const Mark& newer) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<Series> logs,
                          ListSeries(bucket, timeline, SeriesKind::kLog, older.number + 1, newer.number));
  std::vector<ArchivedMark> marks;
  const auto is_next = [&](const Mark& mark) {
    return marks.empty() ? mark == newer
                         : marks.back().mark().Follows(mark) && mark.revision <= marks.back().mark().revision;
  };
  for (auto log = logs.rbegin(); log != logs.rend(); ++log) {
    if (is_next(log->id.mark)) marks.push_back({.log = *log});
  }
  if (!is_next(older)) {
    const uint64_t missing = std::max(newer.number - marks.size(), older.number + 1);
    return absl::DataLossError("the object " + NumberPrefix(timeline, SeriesKind::kLog, missing) + "* is missing");
  }
  marks.push_back({.log = {.id = {timeline, SeriesKind::kLog, older}}});
  std::ranges::reverse(marks);
  return marks;
}

// An intact archive is downloaded once, by the replays. After a failed replay, its objects are read one by one.
class ArchiveCheck {
 public:
  ArchiveCheck(const ArchiveSource& source, const ScratchFile& scratch) : source_(source), scratch_(scratch) {}

  void CheckNames(const ArchiveHistory& history, bool archive_has_base) {
    if (history.spans.empty()) (archive_has_base ? warnings_ : problems_).insert(MissingBaseText(history));
    bool has_later_series = false;
    for (size_t index = history.marks.size(); index-- > 0;) {
      const ArchivedMark& archived = history.marks[index];
      if (archived.base.bytes > 0 && !archived.base.has_end)
        warnings_.insert("a base is unfinished: " + MissingPartText(archived.base));
      has_later_series = has_later_series || archived.log.has_end || archived.base.has_end;
      // Retention, and the spools of former leaders, leave single logs before the oldest base.
      if (history.spans.empty() || archived.mark().number <= history.spans.front().from.number) continue;
      const std::optional<std::string> missing = MissingLogText(history, index);
      if (!missing.has_value()) continue;
      has_later_series ? problems_.insert(*missing) : warnings_.insert("the last upload is unfinished: " + *missing);
    }
  }

  absl::Status CheckContent(const ArchiveHistory& history) {
    for (auto first = history.marks.begin(); first != history.marks.end(); ++first) {
      if (!first->base.is_complete) continue;
      std::vector<ArchivedMark> chain = {*first};
      for (auto next = first + 1; next != history.marks.end() && next->is_continued; ++next) {
        if (chain.emplace_back(*next).base.is_complete) break;
      }
      const absl::Status replayed = VerifyChain(source_, chain, scratch_);
      REGENT_RETURN_IF_ERROR(Note(replayed));
      if (!replayed.ok()) continue;
      read_.insert(first->base.id);
      for (size_t index = 1; index < chain.size(); ++index) read_.insert(chain[index].log.id);
    }
    for (const ArchivedMark& archived : history.marks) {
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
    const std::string prefix = NumberPrefix(series.id.timeline, series.id.kind, series.id.mark.number);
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

absl::Status VerifyBase(Bucket& bucket, const ArchiveKey& key, uint64_t timeline, const Mark& older, const Mark& newer,
                        const ScratchFile& scratch) {
  const ArchiveSource source{bucket, key};
  REGENT_ASSIGN_OR_RETURN(const Series base, FindBase(bucket, timeline, newer));
  std::vector<std::string> first_parts;
  for (uint32_t part = 0; part < std::min(base.parts, kPagedPartsMax); ++part)
    first_parts.push_back(base.Part(part).Text());
  REGENT_RETURN_IF_ERROR(CheckPaging(bucket, NumberPrefix(timeline, SeriesKind::kBase, newer.number), first_parts));
  REGENT_RETURN_IF_ERROR(ReadBase(source, base, {}, IgnoreChange).status());
  if (older.number == 0) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(std::vector<ArchivedMark> marks, FindChain(bucket, timeline, older, newer));
  REGENT_ASSIGN_OR_RETURN(marks.front().base, FindBase(bucket, timeline, older));
  marks.back().base = base;
  return VerifyChain(source, std::move(marks), scratch);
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
