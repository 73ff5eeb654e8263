#include "storage/archive/restore_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

using Histories = std::vector<const ArchiveHistory*>;

// A state in a history: at a mark, or within its log.
struct HistoryPoint {
  size_t index = 0;  // of the mark
  bool is_at_mark = true;
  int64_t revision = 0;
  int64_t time = 0;
  int64_t revision_max = 0;  // that the store may have had instead, because the notes are not exact
};

HistoryPoint PointAtMark(const ArchiveHistory& history, size_t index) {
  const Mark& mark = history.marks[index].mark();
  return {.index = index, .revision = mark.revision, .time = mark.time};
}

// REQUIRES: the point is restorable.
RestorePlan PlanUpTo(const ArchiveHistory& history, const HistoryPoint& point) {
  const auto last = history.marks.begin() + static_cast<ptrdiff_t>(point.index);
  auto first = last;
  while (first->is_continued) --first;
  RestorePlan plan{.history = history.id,
                   .revision = point.revision,
                   .time = point.time,
                   .marks = {first, last + 1},
                   .reaches_last_mark = point.is_at_mark};
  for (size_t index = plan.Bases().front(); index < plan.marks.size(); ++index) {
    const Series& base = plan.marks[index].base;
    if (base.has_end && !base.is_complete)
      plan.warnings.push_back(MissingPartText(base) + ", so an older base is used");
  }
  return plan;
}

// `passed`: the number of marks up to the target. REQUIRES: the history has a span.
absl::Status RefuseTarget(const ArchiveHistory& history, size_t passed, const RestoreTarget& target) {
  const std::string what =
      target.time.has_value() ? SecondText(*target.time) : "revision " + std::to_string(target.revision.value_or(0));
  const uint64_t number = passed == 0 ? 0 : history.marks[passed - 1].mark().number;
  const auto next = std::ranges::find_if(history.spans, [&](const auto& span) { return span.from.number > number; });
  if (next == history.spans.begin()) {
    return absl::OutOfRangeError(what + " is before the oldest restorable state, which is " + MarkText(next->from));
  }
  size_t broken = passed;
  while (!history.marks[broken - 1].is_restorable()) --broken;
  const std::string before = MarkText(history.marks[broken - 1].mark());
  if (broken == history.marks.size()) {
    return absl::OutOfRangeError(
        what + " is after the newest restorable state, which is " + before +
        (target.time.has_value() ? ". An idle cluster archives nothing: omit --time" : ": omit --revision") +
        " to get the newest state");
  }
  return absl::OutOfRangeError(
      what + " is in a hole of the archive: " + MissingLogText(history, broken).value_or("") +
      (next == history.spans.end() ? ". The newest restorable state is " + before
                                   : ". The nearest restorable states are " + before + " and " + MarkText(next->from)));
}

// REQUIRES: the history has a span.
size_t NewestRestorable(const ArchiveHistory& history) {
  size_t index = history.marks.size() - 1;
  while (!history.marks[index].is_restorable()) --index;
  return index;
}

absl::StatusOr<RestorePlan> PlanNewest(const ArchiveHistory& history) {
  const size_t index = NewestRestorable(history);
  bool has_later_series = false;
  for (size_t later = index + 1; later < history.marks.size(); ++later) {
    has_later_series = has_later_series || history.marks[later].log.has_end || history.marks[later].base.has_end;
  }
  RestorePlan plan = PlanUpTo(history, PointAtMark(history, index));
  if (index + 1 == history.marks.size()) return plan;
  const std::string missing = MissingLogText(history, index + 1).value_or("");
  const std::string newest = MarkText(history.marks.back().mark());
  if (has_later_series) {
    return absl::DataLossError(missing + ", so the newest state, " + newest +
                               ", cannot be restored. The option --revision " + std::to_string(plan.revision) +
                               " restores the last state before that, of " + SecondText(plan.time));
  }
  plan.warnings.push_back("the upload of the changes up to " + newest +
                          " is unfinished, so they are left out: " + missing);
  return plan;
}

absl::StatusOr<RestorePlan> PlanRevision(const ArchiveHistory& history, int64_t revision) {
  const std::vector<ArchivedMark>& marks = history.marks;
  const auto passed = static_cast<size_t>(
      std::ranges::count_if(marks, [&](const ArchivedMark& one) { return one.mark().revision <= revision; }));
  for (size_t index = passed; index-- > 0 && marks[index].mark().revision == revision;) {
    if (marks[index].is_restorable()) return PlanUpTo(history, PointAtMark(history, index));
  }
  if (passed == marks.size() || !marks[passed].is_continued)
    return RefuseTarget(history, passed, {.revision = revision});
  return PlanUpTo(history, {.index = passed, .is_at_mark = false, .revision = revision});
}

// The closest time wins, not the last one in the history: a clock that was once far behind must not bring in later writes.
// The time of the result is 0 if there is none.
absl::StatusOr<HistoryPoint> LatestPointUpTo(const ArchiveSource& source, const ArchiveHistory& history,
                                             int64_t second) {
  HistoryPoint best;
  const auto offer = [&](const HistoryPoint& point) {
    if (point.time > 0 && point.time <= second && point.time >= best.time) best = point;
  };
  int64_t revision_max = 0;
  bool was_later = false;  // whether the last known time is after `second`
  for (size_t index = 0; index < history.marks.size(); ++index) {
    const ArchivedMark& archived = history.marks[index];
    if (archived.mark().time == 0) continue;
    const bool is_later = archived.mark().time > second;
    const bool was_set_back = index > 0 && archived.mark().time < history.marks[index - 1].mark().time;
    if (is_later && (!was_later || was_set_back) && archived.is_continued) {
      const absl::StatusOr<SeriesEnd> end = ReadSeriesEnd(source, archived.log);
      if (!end.ok() && !(absl::IsDataLoss(end.status()) && best.time == second)) return end.status();
      for (const TimeNote& note : end.value_or(SeriesEnd()).notes) {
        if (note.revision <= history.marks[index - 1].mark().revision) continue;
        offer({.index = index, .is_at_mark = false, .revision = note.revision, .time = note.second});
        if (note.second == 0) revision_max = note.revision;
      }
    }
    offer(PointAtMark(history, index));
    was_later = is_later;
  }
  best.revision_max = revision_max;
  return best;
}

absl::StatusOr<RestorePlan> PlanSecond(const ArchiveSource& source, const ArchiveHistory& history, int64_t second) {
  REGENT_ASSIGN_OR_RETURN(const HistoryPoint point, LatestPointUpTo(source, history, second));
  if (point.time == 0) return RefuseTarget(history, 0, {.time = second});
  const std::vector<ArchivedMark>& marks = history.marks;
  const size_t next = point.index + 1;
  const bool is_after_mark = point.is_at_mark && point.time < second;
  if (is_after_mark ? next == marks.size() || !marks[next].is_continued : !marks[point.index].is_restorable()) {
    return RefuseTarget(history, next, {.time = second});
  }
  RestorePlan plan = PlanUpTo(history, point);
  if (point.revision_max > point.revision) {
    plan.warnings.push_back("a member restarted or the leader changed around " + SecondText(second) +
                            ", so the state of that second lies between revision " + std::to_string(point.revision) +
                            ", which is taken, and revision " + std::to_string(point.revision_max) +
                            ". For a later one of these, use --revision");
    plan.revision_max = point.revision_max;
  }
  bool is_doubtful = is_after_mark && marks[next].mark().time == 0;
  for (size_t index = 0; index < marks.size(); ++index) {
    const int64_t time = marks[index].mark().time;
    if (time != 0 && index != point.index && (index < point.index) != (time <= second)) is_doubtful = true;
  }
  if (is_doubtful) {
    plan.warnings.push_back("the archive's clock was wrong or unknown for a while, so revision " +
                            std::to_string(point.revision) + " may not be the state of " + SecondText(second) +
                            ". If it is not, use --revision");
  }
  return plan;
}

absl::StatusOr<RestorePlan> PlanIn(const ArchiveSource& source, const ArchiveHistory& history,
                                   const RestoreTarget& target) {
  if (target.revision.has_value()) return PlanRevision(history, *target.revision);
  return target.time.has_value() ? PlanSecond(source, history, *target.time) : PlanNewest(history);
}

bool IsNamedBy(const ArchiveHistory& history, uint64_t id) {
  return history.timeline == id ||
         std::ranges::any_of(history.marks, [id](const ArchivedMark& one) { return one.mark().id == id; });
}

// A history that has ended before a time still counts: its cluster may have been idle or lost, while a trial went on.
bool MayHaveTarget(const ArchiveHistory& history, const RestoreTarget& target) {
  if (target.revision.has_value()) {
    return history.spans.front().from.revision <= *target.revision &&
           *target.revision <= history.marks.back().mark().revision;
  }
  const int64_t second = target.time.value_or(INT64_MAX);
  return std::ranges::any_of(history.marks, [second](const ArchivedMark& one) { return one.mark().time <= second; });
}

bool BeginsAfter(const ArchiveHistory& later, const ArchiveHistory& earlier) {
  return later.timeline != earlier.timeline && Replaces(later.marks.front().mark(), earlier.marks.back().mark());
}

Histories WithoutReplaced(const Histories& all) {
  Histories kept = all;
  std::erase_if(kept, [&](const ArchiveHistory* one) {
    return std::ranges::any_of(
        all, [&](const ArchiveHistory* other) { return BeginsAfter(*other, *one) && !BeginsAfter(*one, *other); });
  });
  return kept.empty() ? all : kept;  // wrong clocks can form a circle
}

std::string ChoicesText(const Histories& histories) {
  std::string text;
  for (const ArchiveHistory* history : histories) {
    text += (text.empty() ? "--timeline " : "; --timeline ") + ToHex(history->id) + " has " +
            MarkText(history->spans.front().from) + " to " + MarkText(history->spans.back().to);
    const size_t next = NewestRestorable(*history) + 1;
    if (next < history->marks.size()) text += ", after which " + MissingLogText(*history, next).value_or("");
  }
  return text;
}

// Branches agree before their fork.
absl::StatusOr<RestorePlan> PlanInAll(const ArchiveSource& source, const Histories& histories,
                                      const RestoreTarget& target) {
  if (histories.size() == 1) return PlanIn(source, *histories.front(), target);
  const auto state = [](const RestorePlan& one) {
    return std::tuple(one.marks.back().log.id, one.revision, one.reaches_last_mark);
  };
  RestorePlan agreed;
  for (const ArchiveHistory* history : histories) {
    absl::StatusOr<RestorePlan> plan = PlanIn(source, *history, target);
    if (!plan.ok() && !absl::IsOutOfRange(plan.status()) && !absl::IsDataLoss(plan.status())) return plan;
    if (!plan.ok() || (!agreed.marks.empty() && state(agreed) != state(*plan))) {
      return absl::FailedPreconditionError(
          "the archive has several histories, as after a trial restore, a cloned disk or a recovery. Choose one: " +
          ChoicesText(histories));
    }
    agreed = *std::move(plan);
  }
  return agreed;
}

// REQUIRES: there is a history, and each has a span.
absl::StatusOr<RestorePlan> PlanAmong(const ArchiveSource& source, const Histories& histories,
                                      const RestoreTarget& target) {
  if (histories.size() == 1) return PlanIn(source, *histories.front(), target);
  Histories candidates = histories;
  std::erase_if(candidates, [&](const ArchiveHistory* one) { return !MayHaveTarget(*one, target); });
  const Histories latest = WithoutReplaced(candidates);
  absl::StatusOr<RestorePlan> plan =
      candidates.empty() ? absl::OutOfRangeError("no timeline has this state") : PlanInAll(source, latest, target);
  std::erase_if(candidates, [&](const ArchiveHistory* one) { return std::ranges::count(latest, one) > 0; });
  if (plan.ok() && !candidates.empty()) {
    plan->warnings.push_back(
        "the timeline " + ToHex(plan->history) +
        " was chosen, because it began after the last change of the others. If it comes from a rehearsal, "
        "choose another one: " +
        ChoicesText(candidates));
  }
  if (!absl::IsOutOfRange(plan.status())) return plan;
  return absl::OutOfRangeError(std::string(plan.status().message()) + ". In this archive, " + ChoicesText(histories));
}

absl::StatusOr<RestorePlan> PlanInCatalog(const ArchiveSource& source, const Catalog& catalog,
                                          const RestoreTarget& target) {
  Histories restorable, without_base;
  for (const ArchiveHistory& history : catalog.histories) {
    if (target.timeline != 0 && !IsNamedBy(history, target.timeline)) continue;
    (history.spans.empty() ? without_base : restorable).push_back(&history);
  }
  if (restorable.empty() && !without_base.empty()) return absl::DataLossError(MissingBaseText(*without_base.back()));
  if (restorable.empty()) {
    return absl::FailedPreconditionError("the archive has no timeline " + ToHex(target.timeline) +
                                         " with this key: regent archive list shows the choices for --timeline");
  }
  REGENT_ASSIGN_OR_RETURN(RestorePlan plan, PlanAmong(source, restorable, target));
  plan.is_by_revision = target.revision.has_value();
  plan.highest_revision = catalog.highest.revision;
  for (const ArchiveHistory* history : without_base) {
    plan.warnings.push_back(MissingBaseText(*history) + ". Its changes up to " +
                            MarkText(history->marks.back().mark()) + " are left out");
  }
  return plan;
}

}  // namespace

absl::StatusOr<RestorePlan> PlanRestore(const ArchiveSource& source, const Catalog& catalog,
                                        const RestoreTarget& target) {
  absl::StatusOr<RestorePlan> plan = PlanInCatalog(source, catalog, target);
  if (catalog.misnamed.empty()) return plan;
  const std::string renamed = MisnamedText(catalog.misnamed.back());
  if (!plan.ok()) return absl::Status(plan.status().code(), renamed + "; " + std::string(plan.status().message()));
  plan->warnings.push_back(renamed);
  return plan;
}

std::vector<size_t> RestorePlan::Bases() const {
  std::vector<size_t> bases;
  for (size_t index = marks.size() - (reaches_last_mark ? 0 : 1); index-- > 0;) {
    if (marks[index].base.is_complete) bases.push_back(index);
  }
  return bases;
}

uint64_t RestorePlan::DownloadBytes() const {
  const size_t base = Bases().front();
  uint64_t bytes = marks[base].base.bytes;
  for (size_t index = base + 1; index < marks.size(); ++index) bytes += marks[index].log.bytes;
  return bytes;
}

}  // namespace regent::storage
