// The verifier of move_lead.h. A hash depends on the compacted revision, so the same duty compacts and hashes.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/printable.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/kine_lists.h"
#include "server/features/move/move_lead.h"
#include "server/features/move/source_checks.h"
#include "server/features/move/source_version.h"
#include "storage/mvcc/counters.h"
#include "storage/mvcc/hash_kv.h"

namespace regent::server {
namespace {

using std::chrono::seconds;
using storage::MovePhase;

class MoveVerifier {
 public:
  MoveVerifier(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  void Run() {
    while (!job_.is_ended()) {
      record_ = context_.record();
      job_.Expect(record_->state);
      lead_.Note(MoveDuty::kVerifier, Step());
      const Duration pause = record_->state.phase == MovePhase::kLeaving ? kLookEvery : seconds(5);
      job_.WaitUntil([this] { return context_.record()->check != record_->check; }, pause).IgnoreError();
    }
  }

 private:
  static constexpr Duration kLookEvery = std::chrono::milliseconds(100);
  static constexpr Duration kCatchUpTimeout = seconds(30);
  static constexpr int64_t kLagMillisecondsMax = 1000;

  absl::Status Step() {
    const storage::MoveEvidence known = lead_.With([](const MoveNotes& notes) { return notes.evidence; });
    const MovePhase phase = record_->state.phase;
    if (phase == MovePhase::kLeaving) return FindRestore();
    if (phase == MovePhase::kServing && known.hashed_fence != record_->state.fence) CompareAfterSwitch();
    if (phase != MovePhase::kFollowing) return absl::OkStatus();
    if (record_->check > known.checked) {
      const absl::Status outcome = CheckSwitch();
      lead_.With([&](MoveNotes& notes) {
        notes.evidence.checked = record_->check;
        notes.evidence.refusal = std::string(outcome.message());
      });
      return absl::OkStatus();
    }
    REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
    REGENT_RETURN_IF_ERROR(CopyCompaction(member));
    const bool is_due = std::abs(context_.Seconds() - known.hashed_at) >= intervals_ * context_.options.hash_seconds;
    if (known.lag_ms >= kLagMillisecondsMax) return absl::OkStatus();
    const bool is_wanted = lead_.With([](MoveNotes& notes) { return std::exchange(notes.wants_hash, false); });
    return is_due || is_wanted ? Compare(ChooseIdleMember(member)) : absl::OkStatus();
  }

  // A read below the compacted revision fails, so bisection finds it. A watch from revision 1 would name it at once, but makes a
  // source that has never compacted load its whole history.
  absl::Status CopyCompaction(const SourceMember& member) {
    int64_t low = std::max<int64_t>(context_.store.view()->compacted().value, 1);
    REGENT_ASSIGN_OR_RETURN(int64_t high, job_.ReadRevision(member));
    for (int64_t tried = low; low < high; tried = low + (high - low) / 2) {
      absl::Status read = job_.Ask(member, NoKeyOnSource(tried)).status();
      if (!read.ok() && !absl::IsOutOfRange(read)) return read;
      read.ok() ? high = tried : low = tried + 1;
    }
    return low > 1 ? CompactAt(std::min(low, context_.revision())) : absl::OkStatus();
  }

  absl::Status CompactAt(int64_t revision) {
    if (revision <= context_.store.view()->compacted().value) return absl::OkStatus();
    return job_.Propose(storage::MoveCommand(storage::MoveKind::kCompaction, record_->state, revision));
  }

  // etcd's hash of a store without live keys changes while it purges, so only a repeated difference counts.
  absl::Status Compare(const SourceMember& member) {
    for (int attempt = 1;; ++attempt) {
      REGENT_ASSIGN_OR_RETURN(const std::string difference, FindDifference(member));
      if (difference.empty()) return absl::OkStatus();
      if (attempt == 3) {
        REGENT_RETURN_IF_ERROR(lead_.ReportDifference(job_, record_->state, difference));
        return absl::DataLossError(difference);
      }
      job_.Sleep(seconds(attempt * attempt));
    }
  }

  // At the source's newest revision. Empty: there is none.
  absl::StatusOr<std::string> FindDifference(const SourceMember& member) {
    if (member.is_kine()) {
      REGENT_ASSIGN_OR_RETURN(const int64_t newest, job_.ReadRevision(member));
      REGENT_RETURN_IF_ERROR(job_.AwaitRevision(newest, kCatchUpTimeout));
      return DifferenceFromKine(member, newest);
    }
    REGENT_ASSIGN_OR_RETURN(const api::HashKvResult theirs, AskForHash(member));
    REGENT_RETURN_IF_ERROR(job_.AwaitRevision(theirs.hash_revision, kCatchUpTimeout));
    REGENT_RETURN_IF_ERROR(CompactAt(theirs.compact_revision));
    return DifferenceFrom(member, theirs);
  }

  absl::StatusOr<std::string> DifferenceFromKine(const SourceMember& member, int64_t at) {
    REGENT_ASSIGN_OR_RETURN(const uint64_t theirs, HashKine(job_, member, at));
    REGENT_ASSIGN_OR_RETURN(const uint64_t own, HashCopyOfKine(job_, at));
    return CompareHashes(member, at, theirs, own);
  }

  // A member of etcd applies nothing while it hashes. So this is one that gets no forwarded calls, if there is one.
  SourceMember ChooseIdleMember(const SourceMember& busy) {
    for (SourceMember other{busy.link, busy.link->size()}; other.index-- > 0;) {
      if (other.index != busy.index && job_.ReadRevision(other, seconds(1)).ok()) return other;
    }
    return busy;
  }

  absl::StatusOr<api::HashKvResult> AskForHash(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(const SourceMember apart, job_.ConnectApart(member));
    const MonotonicTime begun = job_.Now();
    absl::StatusOr<api::HashKvResult> hash = job_.Ask(apart, HashOnSource(), MoveJob::kLongTimeout);
    if (hash.ok()) intervals_ = std::clamp<int64_t>((job_.Now() - begun) / seconds(1), 1, 24);
    return hash;
  }

  // A restore from this cluster's file has its own empty row, or none.
  absl::StatusOr<std::string> DifferenceFrom(const SourceMember& member, const api::HashKvResult& theirs) {
    const std::shared_ptr<const storage::Rows> rows = context_.store.view()->Freeze();
    std::string row;
    const storage::Counters counters =
        rows->Get(storage::kCountersRow, &row) ? storage::DecodeCounters(row) : storage::Counters();
    const std::atomic<int64_t> compacted = std::max<int64_t>(counters.compacted, 0);
    const int64_t at = theirs.hash_revision;
    if (compacted != std::max<int64_t>(theirs.compact_revision, 0) || at > counters.revision)
      return absl::UnavailableError("a compaction has prevented the comparison of the hashes: try again");
    std::set<int64_t> empty_rows{record_->source.empty_row};
    if (record_->state.phase != MovePhase::kFollowing) empty_rows.insert({0, at});
    api::HashKvResult own;
    for (const int64_t tried : empty_rows) {
      empty_row_ = tried;
      REGENT_ASSIGN_OR_RETURN(own,
                              storage::HashKeyValues(*rows, compacted, {.at = at, .empty_row = tried}, lead_.is_ended));
      if (own.hash == theirs.hash) break;
    }
    return CompareHashes(member, at, theirs.hash, own.hash);
  }

  // Returns the difference, or counts that there is none.
  std::string CompareHashes(const SourceMember& member, int64_t at, uint64_t theirs, uint64_t own) {
    if (own != theirs)
      return absl::StrCat("at revision ", at, ", ", member.url(), " has the hash ", theirs, ", and the copy ", own);
    lead_.With([&](MoveNotes& notes) {
      if (record_->state.phase != MovePhase::kServing) notes.evidence.difference.clear();
      ++notes.evidence.equal_hashes;
      notes.evidence.hashed_revision = at;
      notes.evidence.hashed_at = context_.Seconds();
    });
    return "";
  }

  // Hashing is too slow for the pause of the switch.
  void CompareAfterSwitch() {
    const absl::StatusOr<SourceMember> member = job_.ChooseMember();
    if (!member.ok()) return;
    std::string difference;
    if (member->is_kine()) {
      const absl::StatusOr<std::string> found = DifferenceFromKine(*member, record_->switched_revision);
      if (!found.ok() && !absl::IsOutOfRange(found.status())) return;
      difference = found.value_or("");
    } else {
      const absl::StatusOr<api::HashKvResult> theirs = AskForHash(*member);
      if (!theirs.ok()) return;
      difference = DifferenceFrom(*member, *theirs).value_or("");
    }
    lead_.With([&](MoveNotes& notes) {
      notes.evidence.hashed_fence = record_->state.fence;
      if (!difference.empty()) notes.evidence.difference = difference;
    });
  }

  // The slow parts come first, so that the result is fresh.
  absl::Status CheckSwitch() {
    REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
    const Duration quiet = seconds(record_->quiet_seconds);
    REGENT_RETURN_IF_ERROR(AwaitNotes([&](const MoveNotes& notes) {
      const std::optional<MonotonicTime> since = notes.writers.watched_since();
      return notes.surveyed_check >= record_->check && since.has_value() &&
             job_.Now() - *since >= quiet + DirectWriters::kGrace &&
             (member.is_kine() || notes.renewals.Covers(quiet + DirectRenewals::kGrace));
    }));
    // A direct lease becomes a finding with the end of its survey.
    REGENT_RETURN_IF_ERROR(AwaitNotes([this, covered = job_.Now()](const MoveNotes& notes) {
      return PLANTED(context_.options.mutants.trusts_leases) ||
             (!notes.renewals.IsUndecided(covered) && notes.renewals.Direct().empty());
    }));
    REGENT_RETURN_IF_ERROR(Compare(ChooseIdleMember(member)));
    REGENT_RETURN_IF_ERROR(CheckValues());
    if (!member.is_kine() && !SourceVersion::Of(record_->source.version).HasAuthStatus())
      REGENT_RETURN_IF_ERROR(WantUsersOf(member));
    REGENT_RETURN_IF_ERROR(AwaitNotes(
        [](const MoveNotes& notes) { return notes.has_same_users && notes.copies_done == notes.copies_wanted; }));
    REGENT_ASSIGN_OR_RETURN(const int64_t newest, job_.ReadRevision(member));
    return job_.AwaitRevision(newest, std::chrono::milliseconds(kLagMillisecondsMax));
  }

  // The second search covers the writes during the first, which leaves little for the pause of the switch.
  absl::Status CheckValues() {
    REGENT_ASSIGN_OR_RETURN(const LargestValue live, FindLargestValue(job_));
    REGENT_ASSIGN_OR_RETURN(const LargestValue largest, FindLargestValue(job_, live));
    lead_.With([&](MoveNotes& notes) { notes.largest = largest; });
    return CheckRequestLimits(job_, largest);
  }

  absl::Status WantUsersOf(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(const bool has_users, job_.Ask(member, HasUsersOnSource()));
    REGENT_ASSIGN_OR_RETURN(const bool has_roles, job_.Ask(member, HasRolesOnSource()));
    if (has_users || has_roles || context_.store.auth()->DiffersFrom({}))
      lead_.With([](MoveNotes& notes) { ++notes.copies_wanted; });
    return absl::OkStatus();
  }

  // Fails as soon as there is a reason to refuse the switch.
  absl::Status AwaitNotes(absl::FunctionRef<bool(const MoveNotes&)> holds) {
    for (const MonotonicTime begun = job_.Now();;) {
      const std::string refusal = lead_.With([&](MoveNotes& notes) { return FindRefusal(notes, job_.Now() - begun); });
      if (!refusal.empty()) return absl::FailedPreconditionError(refusal);
      if (lead_.With(holds)) return absl::OkStatus();
      absl::Status waited = job_.WaitUntil([this] { return context_.record()->check != record_->check; }, kLookEvery);
      if (!absl::IsDeadlineExceeded(waited))
        return waited.ok() ? absl::AbortedError("another switch was ordered") : waited;
    }
  }

  std::string FindRefusal(MoveNotes& notes, Duration waited) const {
    std::string keys;
    for (const DirectWriters::Put& put : notes.writers.Evaluate(job_.Now())) {
      if (job_.Now() - put.at < seconds(record_->quiet_seconds) + DirectWriters::kGrace)
        absl::StrAppend(&keys, keys.empty() ? "" : ", ", put.key);
    }
    if (!keys.empty()) {
      return absl::StrCat("a client has written to ", record_->source.name(), " directly within the last ",
                          SecondCountText(record_->quiet_seconds), ": ", keys,
                          ". Point it at this cluster, and try again after that time. regent move status shows more");
    }
    if (notes.surveyed_check < record_->check && waited < MoveJob::kTimeout) return "";
    std::string obstacle = FirstObstacle(notes.evidence, record_->state, KeyNames::kShown);
    if (!obstacle.empty() || waited < MoveJob::kTimeout) return obstacle;
    const std::string& of_copier = notes.problems[static_cast<size_t>(MoveDuty::kCopier)];
    return of_copier.empty() ? notes.problems[static_cast<size_t>(MoveDuty::kCutoverDriver)] : of_copier;
  }

  absl::Status FindRestore() {
    const uint32_t fence = record_->state.fence;
    const std::shared_ptr<SourceLink> link = context_.link.Load();
    const auto is_due = [&](const MoveNotes& notes) {
      return notes.restored_fence != fence && notes.evidence.evaluated == record_->state &&
             FirstObstacle(notes.evidence, record_->state, KeyNames::kHidden).empty();
    };
    if (link == nullptr || !lead_.With(is_due)) return absl::OkStatus();
    for (SourceMember member{link, 0}; member.index < link->size(); ++member.index) {
      REGENT_ASSIGN_OR_RETURN(const api::AlarmResult list, job_.Ask(member, AlarmOnSource({})));
      if (!FencesIn(list.alarms, *record_).contains(fence))
        return absl::UnavailableError(member.url() + " is not restored from the last file yet");
    }
    REGENT_ASSIGN_OR_RETURN(const IdentifiedSource found, IdentifySource(job_, link));
    std::optional<uint32_t> verified;  // writes wait, so the store is hashed only once
    for (SourceMember member{link, 0}; member.index < link->size(); ++member.index) {
      REGENT_ASSIGN_OR_RETURN(const api::HashKvResult theirs, AskForHash(member));
      const bool is_equal = theirs.hash_revision == context_.revision() &&
                            (verified == theirs.hash || DifferenceFrom(member, theirs).value_or("unknown").empty());
      verified = theirs.hash;
      if (is_equal) continue;
      job_.Sleep(seconds(5));
      return absl::DataLossError(member.url() +
                                 " has other data: restore the last file again, without --bump-revision");
    }
    lead_.With([&](MoveNotes& notes) {
      notes.restored_fence = fence;
      notes.restored = found.source;
      notes.restored.empty_row = empty_row_;
    });
    return absl::OkStatus();
  }

  MoveJob& job_;
  MoveLead& lead_;
  MoveContext& context_ = job_.context();
  std::shared_ptr<const storage::MoveRecord> record_;  // when the step began
  int64_t intervals_ = 1;  // until the next hash: one for each second that the last one took
  int64_t empty_row_ = 0;  // of the last hash
};

}  // namespace

void RunMoveVerifier(MoveJob& job, MoveLead& lead) { MoveVerifier(job, lead).Run(); }

}  // namespace regent::server
