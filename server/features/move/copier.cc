// The copier of move_lead.h.
#include <algorithm>
#include <cstdlib>
#include <optional>

#include "absl/strings/str_cat.h"
#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/admin/describe.h"
#include "server/features/move/full_copy.h"
#include "server/features/move/kine_keys.h"
#include "server/features/move/move_job.h"
#include "server/features/move/move_lead.h"
#include "server/features/move/move_routes.h"
#include "server/features/move/source_version.h"
#include "server/features/move/watched_revisions.h"

namespace regent::server {
namespace {

// ---- catch up -------------------------------------------------------------------------------------------------------

// During a live move (an online migration from a running etcd), the leader copies etcd's changes through a watch. After
// an interruption, the leader has a backlog of missed revisions. This part chooses the way to fetch that backlog with
// bounded cost on both sides.
//
// etcd sends a backlog in responses of up to 1,000 revisions, and each response is held in memory as a whole. etcd can
// split the responses into fragments instead, but the time for that grows with the square of the number of events. For
// example, a delete of 50,000 keys takes 15 s. A snapshot of the whole database can then be cheaper.

// kWatch: a plain watch, for a backlog of at most four revisions. kFragments: a watch with fragmented responses.
// kSnapshot: a copy from a snapshot (full_copy.h).
enum class CatchUp : uint8_t { kWatch, kFragments, kSnapshot };

// Rough seconds of etcd's time, for the smallest events.
bool IsSnapshotCheaper(int64_t events, int64_t store_bytes) {
  constexpr double kEventsOfFragment = 40'000, kSecondsOfPair = 6e-9, kSnapshotBytesPerSecond = 1e8,
                   kSecondsOfSnapshot = 2;
  const auto count = static_cast<double>(std::max<int64_t>(events, 0));
  return count * std::min(count, kEventsOfFragment) * kSecondsOfPair >
         kSecondsOfSnapshot + static_cast<double>(store_bytes) / kSnapshotBytesPerSecond;
}

// Chooses the way to fetch the revisions from `from` to `newest`, which is etcd's current revision. Blocks while it
// estimates the number of events, by counting the keys on etcd's `member` at several revisions. Fails if `member` does
// not answer.
// etcd does not count events. But if the number of keys has changed by far more than the revision, some revisions are large.
absl::StatusOr<CatchUp> ChooseCatchUp(MoveJob& job, const SourceMember& member, int64_t from, int64_t newest) {
  constexpr int64_t kRevisionsOfSmallBacklog = 4;
  constexpr int64_t kRevisionsOfResponse = 1000;
  constexpr int64_t kCountsMax = 8;
  constexpr Duration kCountTimeout = std::chrono::seconds(30);
  if (newest - from < kRevisionsOfSmallBacklog) return CatchUp::kWatch;
  const int64_t step = std::max(kRevisionsOfResponse, (newest - from) / kCountsMax + 1);
  const std::string all(1, '\0');
  std::optional<std::pair<int64_t, int64_t>> before;  // a revision, and its keys
  for (int64_t at = std::max<int64_t>(from - 1, 1);; at = std::min(at + step, newest)) {
    const absl::StatusOr<api::RangeResult> keys = job.Ask(
        member, RangeOnSource({.key = all, .range_end = all, .revision = {at}, .count_only = true}), kCountTimeout);
    if (absl::IsOutOfRange(keys.status())) return CatchUp::kFragments;  // the watch will tell whether it is compacted
    if (!keys.ok()) return keys.status();
    const int64_t events = before.has_value() ? std::abs(keys->count - before->second) - (at - before->first) : 0;
    if (IsSnapshotCheaper(events, job.context().store.view()->logical_size())) return CatchUp::kSnapshot;
    if (at == newest) return CatchUp::kFragments;
    before = {at, keys->count};
  }
}

// ---- copier ---------------------------------------------------------------------------------------------------------

using storage::MovePhase;

api::WatchCreate WatchOfKine(int64_t from) {
  return {.key = kKineKeys, .range_end = kKineWatchEnd, .start_revision = {from}};
}

int64_t StartOfWatch(const SourceMember& etcd, int64_t copied) {
  return copied + (SourceVersion::Of(etcd.link->source().version).KeepsCompactedDeletes() ? 1 : 0);
}

absl::Status AddResponse(const absl::StatusOr<std::optional<std::string>>& response, WatchedRevisions& revisions) {
  REGENT_RETURN_IF_ERROR(response.status());
  return response->has_value() ? revisions.Add(**response) : absl::UnavailableError("the source has ended the watch");
}

class Copier {
 public:
  Copier(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  void Run() {
    while (!job_.is_ended()) {
      state_ = context_.state();
      const absl::Status status = Step();
      lead_.With([](MoveNotes& notes) { notes.evidence.copy.clear(); });
      lead_.Note(MoveDuty::kCopier, status);
      if (!status.ok()) job_.Sleep(std::exchange(pause_, kPause));
    }
  }

 private:
  static constexpr Duration kPause = std::chrono::milliseconds(200);
  static constexpr Duration kStallTimeout = std::chrono::seconds(5);
  static constexpr Duration kMoment = std::chrono::milliseconds(500);
  static constexpr int64_t kLagMillisecondsOfBacklog = 2000;

  absl::Status Step() {
    if (state_.phase == MovePhase::kServing && context_.record()->source.is_kine) {
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
      WatchAfterSwitch().IgnoreError();  // the operator may have stopped kine
      job_.Sleep(kPause);
      return absl::OkStatus();
    }
    if (!state_.TakesCopies() && !LacksUsers()) {
      lead_.With([](MoveNotes& notes) { notes.writers.Pause(); });
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
      job_.WaitUntil([this] { return context_.state() != state_ || LacksUsers(); }, MoveJob::kTimeout).IgnoreError();
      return absl::OkStatus();
    }
    REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
    // Afterwards, this member of the source has all that the store has.
    const int64_t own = context_.revision();
    REGENT_ASSIGN_OR_RETURN(const int64_t newest, job_.ReadRevision(member));
    if (newest < own && state_.phase != MovePhase::kDiffers) {
      const std::string loss = absl::StrCat(member.link->source().name(), " is at revision ", newest, ", but had ", own,
                                            " before: it has lost data, or was restored");
      return state_.phase == MovePhase::kFollowing ? lead_.ReportDifference(job_, state_, loss)
                                                   : absl::DataLossError(loss);
    }
    const bool lacks_keys = std::exchange(lacks_keys_, false) && state_.phase == MovePhase::kFollowing;
    if (state_.IsIncomplete() || lacks_keys || LacksUsers())
      return Copy(member, newest, state_.IsIncomplete() || lacks_keys);
    lead_.With([&](MoveNotes& notes) {
      notes.writers.Watch(newest, job_.Now());
      notes.wants_hash |= member.is_kine();  // after a power failure, SQLite may have used its last revisions again
    });
    absl::Status followed = CatchUpAndFollow(member, newest);
    if (member.link != context_.link.Load()) return absl::OkStatus();
    if (!absl::IsOutOfRange(followed) || context_.state().phase != MovePhase::kFollowing) return followed;
    LOG(WARNING) << followed.message() << ": copying a snapshot";
    lacks_keys_ = true;
    return absl::OkStatus();
  }

  bool LacksUsers() {
    return RouteOfRead(context_.state()) == MoveRoute::kSource &&
           lead_.With([](const MoveNotes& notes) { return notes.copies_done < notes.copies_wanted; });
  }

  // OutOfRange: a full copy is needed, or costs less. After one, the watch gets its turn: the copy may have failed for lack of
  // space, and a steady load would leave the same backlog each time.
  absl::Status CatchUpAndFollow(const SourceMember& member, int64_t newest) {
    if (member.is_kine()) return Follow(member, std::nullopt);
    REGENT_ASSIGN_OR_RETURN(const CatchUp way,
                            ChooseCatchUp(job_, member, StartOfWatch(member, context_.revision()), newest));
    if (way == CatchUp::kSnapshot && !has_just_copied_)
      return absl::OutOfRangeError("etcd's backlog has too many events for a watch");
    if (way != CatchUp::kWatch) REGENT_RETURN_IF_ERROR(Follow(member, newest));
    has_just_copied_ = false;
    return Follow(member, std::nullopt);
  }

  // One command takes all that has arrived while the last one was committed.
  //
  // With a `goal`, it takes fragments until the store is at most a moment behind. Without, it ends when a backlog may build up.
  absl::Status Follow(const SourceMember& member, std::optional<int64_t> goal) {
    const auto goes_on = [this] { return context_.state().TakesCopies() && !LacksUsers(); };
    if (!goes_on()) return absl::OkStatus();
    const int64_t from = context_.revision();
    const std::string all(1, '\0');
    const api::WatchCreate watch{
        .key = all, .range_end = all, .start_revision = {StartOfWatch(member, from)}, .fragment = goal.has_value()};
    SourceResponses responses(job_, member, kSourceWatch,
                              EncodeWatchRequest(member.is_kine() ? WatchOfKine(from) : watch));
    WatchedRevisions revisions(from, member.is_kine() ? WatchedRevisions::Of::kKine : WatchedRevisions::Of::kEtcd);
    MonotonicTime sound_at = job_.Now(), goal_at = sound_at;
    while (goes_on()) {
      const auto response = responses.Next(revisions.empty() ? kPause : Duration::zero());
      const bool is_idle = absl::IsDeadlineExceeded(response.status());
      if (!is_idle) {
        REGENT_RETURN_IF_ERROR(AddResponse(response, revisions));
        if (revisions.bytes() < context_.options.batch_bytes) continue;
      }
      const bool is_stalled = revisions.empty() && member.is_kine() && Lags();
      while (!revisions.empty()) REGENT_RETURN_IF_ERROR(Send(revisions.Take()));
      if (!is_stalled) sound_at = job_.Now();
      // k8s-dqlite drops a slow watcher, and leaves its stream open. But a backlog comes as one message, which may
      // take any time on a thin link.
      if (context_.revision() > from) stall_timeout_ = kStallTimeout;
      if (job_.Now() - sound_at > stall_timeout_) {
        stall_timeout_ = std::min(4 * stall_timeout_, MoveJob::kLongTimeout);
        return absl::UnavailableError(member.url() + ": its watch has stalled");
      }
      lead_.Note(MoveDuty::kCopier, absl::OkStatus());
      if (!goal.has_value() && !member.is_kine() && context_.revision() > from && (responses.was_full() || LagsFar()))
        break;
      if (!goal.has_value() || context_.revision() < *goal) continue;
      const MonotonicTime set_at = std::exchange(goal_at, job_.Now());
      REGENT_ASSIGN_OR_RETURN(goal, job_.ReadRevision(member));
      if (goal_at - set_at < kMoment || *goal <= context_.revision()) break;
    }
    return absl::OkStatus();
  }

  bool LagsFar() {
    return Lags() &&
           lead_.With([](const MoveNotes& notes) { return notes.evidence.lag_ms; }) > kLagMillisecondsOfBacklog;
  }

  bool Lags() {
    return lead_.With([](const MoveNotes& notes) { return notes.evidence.source_revision; }) > context_.revision();
  }

  // kine's response does not show the put of kCompactionKey, so no member reports it.
  void NotePuts(const storage::SourceRevisions& revisions) {
    const bool is_kine = context_.record()->source.is_kine;
    lead_.With([&](MoveNotes& notes) {
      for (const storage::SourceChange& change : revisions.changes) {
        if (!change.rest.empty() && !(is_kine && change.key == kCompactionKey))
          notes.writers.OnPut(change.position.revision, change.key, job_.Now());
      }
    });
  }

  absl::Status Send(const storage::SourceRevisions& revisions) {
    NotePuts(revisions);
    const api::MoveRequest command = storage::RevisionsCommand(revisions);
    if (command.data.size() > api::kMaxRequestBytesMax) {
      pause_ = std::chrono::minutes(1);
      return absl::ResourceExhaustedError(absl::StrCat("revision ", revisions.through, " exceeds the limit of ",
                                                       BytesText(api::kMaxRequestBytesMax),
                                                       ": compact etcd beyond it"));
    }
    // A refusal must not cost a new snapshot.
    while (true) {
      absl::Status status = job_.Propose(command);
      if (context_.revision() == revisions.through) return absl::OkStatus();
      if (status == api::ErrNoSpace()) {
        status = absl::ResourceExhaustedError(
            "this cluster has no space for the copy: free disk space, or raise --quota-backend-bytes on all nodes. "
            "Deleting keys does not help");
      } else if (!absl::IsUnavailable(status)) {
        return status;
      }
      lead_.Note(MoveDuty::kCopier, status);
      job_.Sleep(MoveJob::kTimeout);
    }
  }

  // A full copy costs the source and the link much, so the pause after a failure grows.
  absl::Status Copy(const SourceMember& member, int64_t newest, bool has_keys) {
    const uint64_t wanted = lead_.With([](const MoveNotes& notes) { return notes.copies_wanted; });
    pause_ = copy_pause_ = std::min<Duration>(2 * copy_pause_, std::chrono::minutes(1));
    const auto send = [this](const storage::SourceRevisions& revisions) { return Send(revisions); };
    has_just_copied_ |= has_keys;
    REGENT_RETURN_IF_ERROR(MakeFullCopy(job_, lead_, {member, newest, state_, has_keys, send}));
    lead_.With([&](MoveNotes& notes) {
      notes.copies_done = wanted;
      notes.wants_hash |= has_keys;
    });
    pause_ = copy_pause_ = kPause;
    return absl::OkStatus();
  }

  // Nothing keeps a forgotten client from writing to kine after the switch. This only shows it.
  absl::Status WatchAfterSwitch() {
    REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
    REGENT_ASSIGN_OR_RETURN(const int64_t newest, job_.ReadRevision(member));
    lead_.With([&](MoveNotes& notes) { notes.writers.Watch(newest, job_.Now()); });
    const int64_t from = std::exchange(has_watched_after_switch_, true) ? newest : context_.record()->switched_revision;
    SourceResponses responses(job_, member, kSourceWatch, EncodeWatchRequest(WatchOfKine(from)));
    for (WatchedRevisions revisions(from, WatchedRevisions::Of::kKine);;) {
      REGENT_RETURN_IF_ERROR(AddResponse(responses.Next(MoveJob::kLongTimeout), revisions));
      while (!revisions.empty()) NotePuts(revisions.Take());
    }
  }

  MoveJob& job_;
  MoveLead& lead_;
  MoveContext& context_ = job_.context();
  storage::MoveState state_;  // when the step began
  Duration pause_ = kPause, copy_pause_ = kPause;
  Duration stall_timeout_ = kStallTimeout;
  bool lacks_keys_ = false;  // the next step makes a full copy
  bool has_just_copied_ = false;
  bool has_watched_after_switch_ = false;
};

}  // namespace

void RunCopier(MoveJob& job, MoveLead& lead) { Copier(job, lead).Run(); }

}  // namespace regent::server
