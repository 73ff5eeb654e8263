#include "tests/sim/archive_checker.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/startup/restore/restored_state.h"
#include "storage/archive/archive_import.h"
#include "storage/state/detached_store.h"
#include "tests/sim/archive_load.h"
#include "tests/sim/disks.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

// The bucket names whole seconds, and its answers take time. That counts only while a machine's clock is wrong.
constexpr Duration kBucketClockError = seconds(3);
constexpr Duration kNoteDelayMax = seconds(2);

const storage::ArchiveHistory* FindRestorable(const storage::Catalog& catalog,
                                              const storage::RestorePoint& restore_point) {
  const auto found = std::ranges::find_if(catalog.histories, [&restore_point](const storage::ArchiveHistory& history) {
    const auto archived =
        std::ranges::find(history.restore_points, restore_point, &storage::ArchivedRestorePoint::restore_point);
    return archived != history.restore_points.end() && archived->is_restorable();
  });
  return found == catalog.histories.end() ? nullptr : &*found;
}

bool HasWholeBaseBefore(storage::Bucket& bucket, uint64_t timeline, uint64_t number) {
  return std::ranges::any_of(storage::ListSeries(bucket, timeline, storage::SeriesKind::kBase, 0, number - 1).value(),
                             &storage::Series::is_complete);
}

bool IsProbe(const std::string& name) { return absl::StrContains(name, "/probe-"); }

bool IsInSpan(const storage::RestoreTarget& target, const storage::RestorableSpan& span) {
  if (target.revision.has_value()) return span.from.revision <= target.revision && target.revision <= span.to.revision;
  return span.from.time != 0 && span.from.time <= target.time && target.time < span.to.time;
}

}  // namespace

ArchiveChecker::ArchiveChecker(Parts parts) : parts_(std::move(parts)) {
  parts_.bucket.on_put = std::bind_front(&ArchiveChecker::OnPut, this);
  parts_.bucket.on_delete = std::bind_front(&ArchiveChecker::OnDelete, this);
  parts_.histories.on_archive = std::bind_front(&ArchiveChecker::OnState, this);
}

// ---- objects -------------------------------------------------------------------------------------------------------

void ArchiveChecker::OnPut(const std::string& text, const std::string& bytes) {
  if (IsProbe(text)) return;
  const std::optional<storage::ObjectName> name = storage::ParseObjectName(text);
  const absl::StatusOr<std::string> records = storage::Unseal(parts_.site.key, text, bytes);
  if (!name.has_value() || !records.ok() || absl::StrContains(bytes, ArchiveLoad::kPlainText))
    return Broken(text + " is not sealed");
  if (absl::StrContains(*records, parts_.site.place.secret_access_key)) Broken(text + " has the credentials");
  const storage::SeriesId& series = name->series;
  if (!parts_.histories.restore_points().contains({series.timeline, series.restore_point}))
    Broken(text + " has no committed mark");
  std::string changes;
  const absl::Status read =
      storage::VisitRecords(text, *records, [&](const storage::ArchiveRecord& record, std::string_view encoded) {
        const auto* const change = std::get_if<storage::ChangeRecord>(&record);
        if (change != nullptr || std::holds_alternative<storage::TimeNote>(record)) changes += encoded;
        if (change != nullptr && !parts_.histories.HasChange(change->position.revision, change->key, change->rest))
          Broken(text + " has a change that was never committed");
        return absl::OkStatus();
      });
  if (!read.ok()) Broken(read.ToString());
  const size_t hash = std::hash<std::string>()(changes);
  const auto [first, is_new] = changes_.emplace(text, hash);
  if (first->second != hash) Broken(text + " is written again with other changes");
  counters_.repeated_puts += is_new ? 0 : 1;
  if (!name->is_end) return;
  if (series.kind == storage::SeriesKind::kBase) bases_[series.timeline].insert(series.restore_point);
  if (series.kind == storage::SeriesKind::kLog && name->part > 0) ++counters_.split_logs;
}

void ArchiveChecker::OnDelete(const std::string& text) {
  if (IsProbe(text)) return;
  const storage::SeriesId series = storage::ParseObjectName(text).value_or(storage::ObjectName()).series;
  const bool is_base = series.kind == storage::SeriesKind::kBase;
  std::set<storage::RestorePoint>& bases = bases_[series.timeline];
  if (is_base) bases.erase(series.restore_point);
  const auto kept = bases.lower_bound({.number = series.restore_point.number + (is_base ? 1 : 0)});
  // Without a base before it, the object cannot be restored anyway.
  if (kept != bases.end() && !HasWholeBaseBefore(*bucket_, series.timeline, kept->number)) return;
  if (std::distance(kept, bases.end()) < 2) return Broken(text + " is deleted, although no two bases follow it");
  const MonotonicTime oldest = parts_.clock.Now() - seconds(parts_.settings.keep_seconds) + kBucketClockError;
  const auto is_old = [&](const storage::RestorePoint& base) {
    return parts_.histories.ReachedAt(base.revision) <= oldest;
  };
  if (std::none_of(kept, bases.end(), is_old)) Broken(text + " is deleted within archive-keep");
}

// ---- the progress --------------------------------------------------------------------------------------------------

void ArchiveChecker::OnState(const storage::ArchiveState& state) {
  if (state.timeline == 0) return;
  const storage::ArchiveProgress& progress = state.progress;
  if (!state.incident.empty() && incidents_.insert(state.incident).second) ++counters_.incidents;
  storage::ArchiveProgress& before = progress_[state.timeline];
  // A base overtakes the logs that a full spool has refused, even if other spools then bring those that made it necessary.
  const int64_t overtaken = causes_.full_spool ? before.restorable.revision : INT64_MAX;
  for (const storage::ArchiveHole& hole : progress.holes) {
    if (hole_ends_.insert(hole.to).second) effects_.holes.insert(std::min(hole.from.revision, overtaken));
  }
  counters_.holes = hole_ends_.size();
  if (std::tie(progress.base, progress.restorable) <= std::tie(before.base, before.restorable)) return;
  LOG(INFO) << "== restorable: mark " << progress.restorable.number << " of " << state.newest.restore_point.number
            << ", base " << progress.base.number << ", holes: " << progress.holes.size();
  if (progress.base != before.base) OnNewBase(state, before);
  counters_.verifications += progress.verified_number > before.verified_number ? 1 : 0;
  // By the end of the run, retention may have deleted the objects that show it.
  if (progress.holes.size() < before.holes.size() &&
      HaveHolesClosed(storage::ReadCatalog(*bucket_, parts_.site.key).value_or(storage::Catalog())))
    effects_.holes.clear();
  before = progress;
  if (progress.restorable.number == 0 || IsRestorable(state.timeline, progress)) {
    true_at_ = parts_.clock.Now();
  } else if (effects_.unrestorable.empty()) {
    effects_.unrestorable = absl::StrCat("mark ", progress.restorable.number, " is called restorable, but is not");
  }
}

bool ArchiveChecker::IsRestorable(uint64_t timeline, const storage::ArchiveProgress& progress) {
  const auto list = [&](storage::SeriesKind kind) {
    return storage::ListSeries(*bucket_, timeline, kind, progress.base.number).value();
  };
  std::vector<storage::Series> listed = list(storage::SeriesKind::kBase);
  std::ranges::copy(list(storage::SeriesKind::kLog), std::back_inserter(listed));
  std::erase_if(listed,
                [this](const storage::Series& one) { return parts_.bucket.cold().contains(one.Part(0).Text()); });
  const auto catalog = storage::MakeCatalog(listed, parts_.site.key.Fingerprint());
  return catalog.ok() && FindRestorable(*catalog, progress.restorable) != nullptr;
}

// Without damage, OnState checks each new progress at once.
void ArchiveChecker::CheckStatus(const server::ArchiveStatus& status, bool is_undisturbed) {
  const storage::ArchiveProgress& progress = status.progress;
  const bool claims = progress.restorable.number != 0 && progress.error.empty();
  if (!claims || !is_undisturbed || !causes_.damage || causes_.hidden_damage || IsRestorable(status.timeline, progress))
    true_at_ = parts_.clock.Now();
  if (parts_.clock.Now() - true_at_ > 10 * seconds(status.settings.interval_seconds))
    Broken(absl::StrCat("mark ", progress.restorable.number, " is still called restorable after ten intervals"));
}

void ArchiveChecker::OnNewBase(const storage::ArchiveState& state, const storage::ArchiveProgress& before) {
  ++counters_.bases;
  if (before.base.number == 0) return;
  const int64_t age = parts_.bucket.UnixSeconds() - before.base.time + kBucketClockError / seconds(1);
  if (age < 10 * parts_.settings.interval_seconds)
    effects_.early_bases.emplace(before.restorable.revision, state.progress.base.number);
}

// A leader that lacks events sends its base before its spool. The status shows a hole until the spools have closed it.
// Holes that begin before the lacked revision have a cause, and may remain.
bool ArchiveChecker::HaveHolesClosed(const storage::Catalog& catalog) const {
  return std::ranges::any_of(catalog.histories, [this](const storage::ArchiveHistory& history) {
    return !history.spans.empty() && history.spans.back().from.revision < causes_.lacked_revision;
  });
}

void ArchiveChecker::CheckCauses() {
  const BucketCounters& bucket = parts_.bucket.counters();
  // An object is written, read by two verifications, and deleted. Each failure may cost a check and a verification.
  // In eight intervals, each cluster looks at its base with four requests, and at the timelines with two.
  const auto looks =
      static_cast<uint64_t>((parts_.clock.Now() - begun_) / seconds(8 * parts_.settings.interval_seconds));
  if (bucket.requests > 200 + 6 * (changes_.size() + looks * (causes_.second_history ? 2 : 1)) + 10 * bucket.failures +
                            4 * bucket.refusals)
    Broken(absl::StrCat(bucket.requests, " requests for ", changes_.size(), " objects"));
  if (causes_.second_history) return;
  if (progress_.size() > causes_.starts) Broken("a timeline begins without a cause");
  if (causes_.damage) return;
  if (!incidents_.empty()) Broken("an incident without a cause: " + *incidents_.begin());
  if (!effects_.unrestorable.empty()) Broken(effects_.unrestorable);
  if (causes_.dropped_history) return;
  const auto hole = effects_.holes.lower_bound(causes_.lacked_revision);
  if (hole != effects_.holes.end() && !HaveHolesClosed(ReadCatalog()))
    Broken(absl::StrCat("a hole without a cause after revision ", *hole));
  if (causes_.wrong_times || causes_.unseen_base) return;
  if (const auto base = effects_.early_bases.lower_bound(causes_.lacked_revision); base != effects_.early_bases.end())
    Broken(absl::StrCat("a base without a cause at mark ", base->second));
}

// ---- restores ------------------------------------------------------------------------------------------------------

storage::Catalog ArchiveChecker::ReadCatalog() {
  absl::StatusOr<storage::Catalog> catalog = storage::ReadCatalog(*bucket_, parts_.site.key);
  if (!catalog.ok() && !absl::IsNotFound(catalog.status())) Broken(catalog.status().ToString());
  return std::move(catalog).value_or(storage::Catalog());
}

void ArchiveChecker::CheckRestores(int count) {
  const storage::Catalog catalog = ReadCatalog();
  for (; count > 0 && !catalog.histories.empty(); --count) {
    const storage::ArchiveHistory& history = catalog.histories[random_() % catalog.histories.size()];
    counters_.branches += history.id == history.timeline ? 0 : 1;
    const storage::RestorePoint& restore_point =
        history.restore_points[random_() % history.restore_points.size()].restore_point();
    storage::RestoreTarget target{.timeline = random_() % 4 == 0 ? 0 : history.id};
    if (random_() % 2 == 0) {
      target.revision = std::max<int64_t>(restore_point.revision - static_cast<int64_t>(random_() % 8), 1);
    } else {
      const MonotonicTime applied = parts_.histories.restore_points().at({history.timeline, restore_point});
      target.time = (applied.time_since_epoch() + SimulatedBucket::kEpoch) / seconds(1) -
                    static_cast<int64_t>(random_() % static_cast<uint64_t>(parts_.settings.interval_seconds + 1));
    }
    CheckRestore(catalog, history, target);
  }
}

void ArchiveChecker::CheckRestore(const storage::Catalog& catalog, const storage::ArchiveHistory& history,
                                  const storage::RestoreTarget& target) {
  const std::string what = target.time.has_value()
                               ? absl::StrCat("a restore to second ", *target.time)
                               : absl::StrCat("a restore to revision ", target.revision.value_or(0));
  const absl::StatusOr<Restored> restored = Restore(catalog, target);
  if (!restored.ok()) {
    ++counters_.refused_restores;
    const bool is_ambiguous = target.timeline == 0 && catalog.histories.size() > 1;
    const bool may_fail = causes_.damage || is_ambiguous || (target.time.has_value() && causes_.wrong_clock);
    if (!may_fail && std::ranges::any_of(history.spans, std::bind_front(IsInSpan, target)))
      Broken(what + " fails: " + restored.status().ToString());
    return;
  }
  const Histories::State* const state =
      parts_.histories.Find(restored->keys, target.revision.value_or(restored->revision));
  if (state == nullptr) return Broken(what + " yields a state that never existed");
  ++(target.time.has_value() ? counters_.by_time : counters_.by_revision);
  if (!target.time.has_value() || causes_.wrong_times) return;
  const MonotonicTime second(seconds(*target.time) - SimulatedBucket::kEpoch);
  if (state->began > second + (causes_.wrong_clock ? kBucketClockError : Duration()))
    Broken(absl::StrCat(what, " has the later revision ", restored->revision));
  const bool is_exact = !causes_.wrong_clock && catalog.histories.size() == 1 &&
                        std::ranges::any_of(history.spans, std::bind_front(IsInSpan, target));
  const bool is_warned =
      restored->revision_max != 0 &&
      (parts_.histories.ReachedAt(restored->revision_max + 1) >= second - kNoteDelayMax ||
       parts_.histories.ReachedAt(restored->revision_max + 1) == parts_.histories.ReachedAt(restored->revision_max));
  if (is_exact && state->ended < second - kNoteDelayMax && !is_warned)
    Broken(absl::StrCat(what, " has only revision ", restored->revision));
}

absl::StatusOr<ArchiveChecker::Restored> ArchiveChecker::Restore(const storage::Catalog& catalog,
                                                                 const storage::RestoreTarget& target) {
  const storage::ArchiveSource source{*bucket_, parts_.site.key};
  REGENT_ASSIGN_OR_RETURN(const storage::RestorePlan plan, storage::PlanRestore(source, catalog, target));
  Disks disks;
  const auto engine = std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>());
  REGENT_RETURN_IF_ERROR(
      storage::ImportArchive(source, plan, {disks, absl::StrCat(kDataDir, "/sorted")}, *engine, "1.0.0").status());
  const server::RevisionFacts facts{.highest = catalog.highest.revision, .is_archive = true, .members = 3};
  REGENT_ASSIGN_OR_RETURN(const int64_t revision, server::ChooseRestoredRevision(facts, {}));
  REGENT_RETURN_IF_ERROR(storage::DetachStore(*engine, {.revision = revision}).status());
  const std::unique_ptr<storage::StateMachine> store = storage::StateMachine::Open(engine, {}).value();
  if (store->view()->revision().value <= catalog.highest.revision) Broken("a restore uses revisions again");
  if (!parts_.histories.HasUsers(*store->auth())) Broken("a restore yields users that never existed");
  counters_.with_users += store->auth()->users.empty() ? 0 : 1;
  Restored restored{plan.revision, plan.revision_max, Histories::KeysOf(*store->view()),
                    Histories::UsersOf(*store->auth())};
  CheckLeases(restored.keys, *store);
  return restored;
}

void ArchiveChecker::CheckLeases(const Histories::Keys& keys, const storage::StateMachine& store) {
  for (const auto& [key, rest] : keys) {
    const api::LeaseId lease = api::DecodeKeyValueRest(rest).value().lease;
    if (lease.value == 0) continue;
    const int64_t ttl = store.FindLease(lease).value_or(storage::LeaseInfo()).ttl;
    const bool is_granted = ttl == parts_.histories.TtlOf(lease);
    counters_.with_leases += is_granted ? 1 : 0;
    if ((!is_granted && ttl != storage::kLostLeaseSeconds) || std::ranges::count(store.LeaseKeys(lease), key) != 1)
      Broken("a restore loses the lease of " + key);
  }
}

// ---- a settled archive ---------------------------------------------------------------------------------------------

std::string ArchiveChecker::FindFlaw(const storage::StateMachine& store) {
  const storage::ArchiveState state = storage::LoadArchive(*store.view()->Freeze());
  const storage::Catalog catalog = ReadCatalog();
  const storage::ArchiveHistory* const history = FindRestorable(catalog, state.newest.restore_point);
  if (history == nullptr) return "the newest mark is not restorable";
  // An incident reports damage.
  if (const std::string hole = FindHiddenHole(*history, state.progress); !hole.empty() && !causes_.damage) Broken(hole);
  if (std::string old = FindOldObject(*history); !old.empty()) return old;
  // Without --timeline, a restore may ask for it. It must not choose another history, unless that one went on for longer.
  for (const uint64_t timeline : {history->id, uint64_t{0}}) {
    const absl::StatusOr<Restored> restored = Restore(catalog, {.timeline = timeline});
    if (timeline == 0 && absl::IsFailedPrecondition(restored.status())) break;
    if (!restored.ok()) return "a restore fails: " + restored.status().ToString();
    if (restored->keys != Histories::KeysOf(*store.view())) return "a restore lacks the newest keys";
    if (restored->users != Histories::UsersOf(*store.auth())) return "a restore lacks the newest users";
    if (catalog.histories.size() == 1 || causes_.second_history) break;
  }
  return "";
}

std::string ArchiveChecker::FindHiddenHole(const storage::ArchiveHistory& history,
                                           const storage::ArchiveProgress& progress) const {
  for (size_t i = 1; i < history.spans.size(); ++i) {
    const storage::RestorePoint &from = history.spans[i - 1].to, &to = history.spans[i].from;
    const auto covers = [&](const storage::ArchiveHole& hole) { return hole.from <= from && to <= hole.to; };
    const auto is_oldest = [&](const storage::ArchivedRestorePoint& one) {
      return one.restore_point() >= to && one.base.is_complete && one.restore_point().time == progress.oldest;
    };
    if (std::ranges::none_of(progress.holes, covers) && std::ranges::none_of(history.restore_points, is_oldest))
      return absl::StrCat("the status hides the hole between the marks ", from.number, " and ", to.number);
  }
  return "";
}

// Retention runs four times in archive-keep.
std::string ArchiveChecker::FindOldObject(const storage::ArchiveHistory& history) const {
  const MonotonicTime oldest = parts_.clock.Now() - seconds(parts_.settings.keep_seconds * 3 / 2);
  int bases = 0;
  for (size_t i = history.restore_points.size() - 1; i > 0; --i) {
    const storage::ArchivedRestorePoint& one = history.restore_points[i];
    if (one.base.is_complete && ++bases >= 2 &&
        parts_.histories.restore_points().at({history.timeline, one.restore_point()}) < oldest)
      return absl::StrCat("the objects before mark ", one.restore_point().number, " are not deleted");
  }
  return "";
}

}  // namespace regent::sim
