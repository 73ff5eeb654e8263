#include "storage/archive/restore_plan.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/hex.h"

namespace regent::storage {
namespace {

using Histories = std::vector<const ArchiveHistory*>;

// A state in a history: at a restore point, or within its log.
struct HistoryPoint {
  size_t index = 0;  // of the restore point
  bool is_at_restore_point = true;
  int64_t revision = 0;
  int64_t time = 0;
  int64_t revision_max = 0;  // that the store may have had instead, because the notes are not exact
};

HistoryPoint PointAt(const ArchiveHistory& history, size_t index) {
  const RestorePoint& restore_point = history.restore_points[index].restore_point();
  return {.index = index, .revision = restore_point.revision, .time = restore_point.time};
}

// REQUIRES: the point is restorable.
RestorePlan PlanUpTo(const ArchiveHistory& history, const HistoryPoint& point) {
  const auto last = history.restore_points.begin() + static_cast<ptrdiff_t>(point.index);
  auto first = last;
  while (first->is_continued) --first;
  RestorePlan plan{.history = history.id,
                   .revision = point.revision,
                   .time = point.time,
                   .restore_points = {first, last + 1},
                   .reaches_last_restore_point = point.is_at_restore_point};
  for (size_t index = plan.Bases().front(); index < plan.restore_points.size(); ++index) {
    const Series& base = plan.restore_points[index].base;
    if (base.has_end && !base.is_complete)
      plan.warnings.push_back(MissingPartText(base) + ", so an older base is used");
  }
  return plan;
}

// `passed`: the number of restore points up to the target. REQUIRES: the history has a span.
absl::Status RefuseTarget(const ArchiveHistory& history, size_t passed, const RestoreTarget& target) {
  const std::string what =
      target.time.has_value() ? SecondText(*target.time) : "revision " + std::to_string(target.revision.value_or(0));
  const uint64_t number = passed == 0 ? 0 : history.restore_points[passed - 1].restore_point().number;
  const auto next = std::ranges::find_if(history.spans, [&](const auto& span) { return span.from.number > number; });
  if (next == history.spans.begin()) {
    return absl::OutOfRangeError(what + " is before the oldest restorable state, which is " +
                                 RestorePointText(next->from));
  }
  size_t broken = passed;
  while (!history.restore_points[broken - 1].is_restorable()) --broken;
  const std::string before = RestorePointText(history.restore_points[broken - 1].restore_point());
  if (broken == history.restore_points.size()) {
    return absl::OutOfRangeError(
        what + " is after the newest restorable state, which is " + before +
        (target.time.has_value() ? ". An idle cluster archives nothing: omit --time" : ": omit --revision") +
        " to get the newest state");
  }
  return absl::OutOfRangeError(what + " is in a hole of the archive: " + MissingLogText(history, broken).value_or("") +
                               (next == history.spans.end() ? ". The newest restorable state is " + before
                                                            : ". The nearest restorable states are " + before +
                                                                  " and " + RestorePointText(next->from)));
}

// REQUIRES: the history has a span.
size_t NewestRestorable(const ArchiveHistory& history) {
  size_t index = history.restore_points.size() - 1;
  while (!history.restore_points[index].is_restorable()) --index;
  return index;
}

absl::StatusOr<RestorePlan> PlanNewest(const ArchiveHistory& history) {
  const size_t index = NewestRestorable(history);
  bool has_later_series = false;
  for (size_t later = index + 1; later < history.restore_points.size(); ++later) {
    has_later_series =
        has_later_series || history.restore_points[later].log.has_end || history.restore_points[later].base.has_end;
  }
  RestorePlan plan = PlanUpTo(history, PointAt(history, index));
  if (index + 1 == history.restore_points.size()) return plan;
  const std::string missing = MissingLogText(history, index + 1).value_or("");
  const std::string newest = RestorePointText(history.restore_points.back().restore_point());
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
  const std::vector<ArchivedRestorePoint>& restore_points = history.restore_points;
  const auto passed = static_cast<size_t>(std::ranges::count_if(
      restore_points, [&](const ArchivedRestorePoint& one) { return one.restore_point().revision <= revision; }));
  for (size_t index = passed; index-- > 0 && restore_points[index].restore_point().revision == revision;) {
    if (restore_points[index].is_restorable()) return PlanUpTo(history, PointAt(history, index));
  }
  if (passed == restore_points.size() || !restore_points[passed].is_continued)
    return RefuseTarget(history, passed, {.revision = revision});
  return PlanUpTo(history, {.index = passed, .is_at_restore_point = false, .revision = revision});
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
  for (size_t index = 0; index < history.restore_points.size(); ++index) {
    const ArchivedRestorePoint& archived = history.restore_points[index];
    if (archived.restore_point().time == 0) continue;
    const bool is_later = archived.restore_point().time > second;
    const bool was_set_back =
        index > 0 && archived.restore_point().time < history.restore_points[index - 1].restore_point().time;
    if (is_later && (!was_later || was_set_back) && archived.is_continued) {
      const absl::StatusOr<SeriesEnd> end = ReadSeriesEnd(source, archived.log);
      if (!end.ok() && !(absl::IsDataLoss(end.status()) && best.time == second)) return end.status();
      for (const TimeNote& note : end.value_or(SeriesEnd()).notes) {
        if (note.revision <= history.restore_points[index - 1].restore_point().revision) continue;
        offer({.index = index, .is_at_restore_point = false, .revision = note.revision, .time = note.second});
        if (note.second == 0) revision_max = note.revision;
      }
    }
    offer(PointAt(history, index));
    was_later = is_later;
  }
  best.revision_max = revision_max;
  return best;
}

absl::StatusOr<RestorePlan> PlanSecond(const ArchiveSource& source, const ArchiveHistory& history, int64_t second) {
  REGENT_ASSIGN_OR_RETURN(const HistoryPoint point, LatestPointUpTo(source, history, second));
  if (point.time == 0) return RefuseTarget(history, 0, {.time = second});
  const std::vector<ArchivedRestorePoint>& restore_points = history.restore_points;
  const size_t next = point.index + 1;
  const bool is_after_restore_point = point.is_at_restore_point && point.time < second;
  if (is_after_restore_point ? next == restore_points.size() || !restore_points[next].is_continued
                             : !restore_points[point.index].is_restorable()) {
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
  bool is_doubtful = is_after_restore_point && restore_points[next].restore_point().time == 0;
  for (size_t index = 0; index < restore_points.size(); ++index) {
    const int64_t time = restore_points[index].restore_point().time;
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
  return history.timeline == id || std::ranges::any_of(history.restore_points, [id](const ArchivedRestorePoint& one) {
           return one.restore_point().id == id;
         });
}

// A history that has ended before a time still counts: its cluster may have been idle or lost, while a trial went on.
bool MayHaveTarget(const ArchiveHistory& history, const RestoreTarget& target) {
  if (target.revision.has_value()) {
    return history.spans.front().from.revision <= *target.revision &&
           *target.revision <= history.restore_points.back().restore_point().revision;
  }
  const int64_t second = target.time.value_or(INT64_MAX);
  return std::ranges::any_of(history.restore_points,
                             [second](const ArchivedRestorePoint& one) { return one.restore_point().time <= second; });
}

bool BeginsAfter(const ArchiveHistory& later, const ArchiveHistory& earlier) {
  return later.timeline != earlier.timeline &&
         Replaces(later.restore_points.front().restore_point(), earlier.restore_points.back().restore_point());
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
            RestorePointText(history->spans.front().from) + " to " + RestorePointText(history->spans.back().to);
    const size_t next = NewestRestorable(*history) + 1;
    if (next < history->restore_points.size()) text += ", after which " + MissingLogText(*history, next).value_or("");
  }
  return text;
}

// Branches agree before their fork.
absl::StatusOr<RestorePlan> PlanInAll(const ArchiveSource& source, const Histories& histories,
                                      const RestoreTarget& target) {
  if (histories.size() == 1) return PlanIn(source, *histories.front(), target);
  const auto state = [](const RestorePlan& one) {
    return std::tuple(one.restore_points.back().log.id, one.revision, one.reaches_last_restore_point);
  };
  RestorePlan agreed;
  for (const ArchiveHistory* history : histories) {
    absl::StatusOr<RestorePlan> plan = PlanIn(source, *history, target);
    if (!plan.ok() && !absl::IsOutOfRange(plan.status()) && !absl::IsDataLoss(plan.status())) return plan;
    if (!plan.ok() || (!agreed.restore_points.empty() && state(agreed) != state(*plan))) {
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
        " was chosen, because it began after the last change of the others. If it comes from a mere trial, "
        "which lacked --rehearsal, choose another one: " +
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
                            RestorePointText(history->restore_points.back().restore_point()) + " are left out");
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

// A log has the settings only if they have changed, so the search goes back as far as the newest base.
absl::StatusOr<SettingMap> ReadLastSettings(const ArchiveSource& source, const RestorePlan& plan) {
  constexpr size_t kLogsAhead = 64;
  const size_t base = plan.Bases().front();
  for (size_t index = plan.restore_points.size() - 1, expected = index; index > base; --index) {
    for (; expected > base && expected + kLogsAhead > index; --expected) {
      const Series& log = plan.restore_points[expected].log;
      if (log.parts == 1) source.bucket.Expect({log.Part(0).Text(), log.bytes});
    }
    REGENT_ASSIGN_OR_RETURN(SeriesEnd end, ReadSeriesEnd(source, plan.restore_points[index].log));
    if (end.users.has_value()) return std::move(end.settings);
  }
  REGENT_ASSIGN_OR_RETURN(SeriesEnd end, ReadSeriesEnd(source, plan.restore_points[base].base));
  return std::move(end.settings);
}

std::vector<size_t> RestorePlan::Bases() const {
  std::vector<size_t> bases;
  for (size_t index = restore_points.size() - (reaches_last_restore_point ? 0 : 1); index-- > 0;) {
    if (restore_points[index].base.is_complete) bases.push_back(index);
  }
  return bases;
}

uint64_t RestorePlan::DownloadBytes() const {
  const size_t base = Bases().front();
  uint64_t bytes = restore_points[base].base.bytes;
  for (size_t index = base + 1; index < restore_points.size(); ++index) bytes += restore_points[index].log.bytes;
  return bytes;
}

}  // namespace regent::storage
