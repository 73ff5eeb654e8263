// The stepper of move_lead.h.
#include <algorithm>
#include <span>

#include "absl/strings/str_cat.h"
#include "api/contract/key_range.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/move/move_lead.h"
#include "server/move/move_steps.h"
#include "server/move/source_version.h"
#include "server/runtime/random.h"
#include "storage/cluster/archive_rows.h"
#include "storage/mvcc/leases.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using storage::LeaseTtls;
using storage::MovePhase;

uint64_t DigestOfLeases(const LeaseTtls& leases) {
  uint64_t digest = 0;
  for (const auto& [id, ttl] : leases)
    digest += Random(Random(static_cast<uint64_t>(id)).Next() + static_cast<uint64_t>(ttl)).Next();
  return digest;
}

LeaseTtls LeasesOfStore(const storage::View& view) {
  const std::shared_ptr<const storage::Rows> rows = view.Freeze();
  const auto row = rows->Iterate(api::PrefixEnd(storage::kLeaseRows), storage::Scope::kRange);
  LeaseTtls leases;
  for (row->Seek(storage::kLeaseRows); row->Valid(); row->Next()) {
    const auto id = static_cast<int64_t>(storage::ReadBigEndian64(row->row().substr(storage::kLeaseRows.size())));
    leases[id] = storage::ParseLeaseTtl(row->value()).value_or(0);
  }
  return leases;
}

class Stepper {
 public:
  Stepper(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  void Run() {
    while (!job_.is_ended()) {
      const std::shared_ptr<const storage::MoveRecord> before = std::exchange(record_, context_.record());
      job_.Expect(record_->state);
      const bool is_new = before->state != record_->state;
      if (is_new) {
        since_ = job_.Now();
        renewed_.clear();
      }
      // A lease may have been granted again with another TTL.
      if (before->check != record_->check || (is_new && Is(MovePhase::kLeaving))) ttls_.clear();
      const absl::StatusOr<bool> has_acted = Step(is_new);
      // After the switch, the operator stops etcd. On the way back, the prover says what is missing.
      lead_.Note(MoveDuty::kStepper,
                 Is(MovePhase::kServing) || Is(MovePhase::kLeaving) ? absl::OkStatus() : has_acted.status());
      ReviewOutage(!has_acted.ok() && record_->source.is_kine && record_->state.TakesCopies());
      if (has_acted.value_or(false)) continue;
      const bool is_urgent = Is(MovePhase::kLeaving) || !has_acted.ok();
      const Duration pause = milliseconds(Is(MovePhase::kHolding) ? 10 : is_urgent ? 250 : 2000);
      job_.WaitUntil([this] { return context_.record()->check != record_->check; }, pause).IgnoreError();
    }
  }

 private:
  static constexpr Duration kHoldMax = std::chrono::seconds(3);
  static constexpr Duration kShortPatience = std::chrono::seconds(1);
  static constexpr size_t kCallsAtOnce = 64;
  static constexpr size_t kLeasesPerCommand = 20'000;

  bool Is(MovePhase phase) const { return record_->state.phase == phase; }
  bool IsLate() const { return Is(MovePhase::kHolding) && job_.Now() - since_ > kHoldMax; }
  Duration Patience() const { return Is(MovePhase::kHolding) ? kShortPatience : MoveJob::kPatience; }

  // Clients wait from the start of the holding, so the fence comes before the first survey.
  absl::StatusOr<bool> Step(bool is_new) {
    const absl::StatusOr<SourceMember> member = job_.ChooseMember();
    MoveFacts facts{.state = record_->state, .is_kine = record_->source.is_kine};
    absl::Status status = member.status();
    if (member.ok() && !(is_new && Is(MovePhase::kHolding))) {
      const absl::StatusOr<SourceSurvey> survey = facts.is_kine ? SurveyKine(*member) : Survey(*member);
      if (survey.ok()) facts.survey = *survey;
      status = survey.status();
    }
    const std::shared_ptr<const storage::View> view = context_.store.view();
    const bool compares_leases =
        !facts.is_kine && (Is(MovePhase::kFollowing) || Is(MovePhase::kHolding) || Is(MovePhase::kLeaving));
    const LeaseTtls own = compares_leases ? LeasesOfStore(*view) : LeaseTtls();
    facts.store = {view->revision().value, DigestOfLeases(own), storage::UsersVersion(*context_.store.auth())};
    facts.is_late = IsLate();
    const MoveStep step = NextMoveStep(facts, context_.options.mutants);
    if (step.kind == MoveStep::Kind::kPropose) {
      REGENT_RETURN_IF_ERROR(ChangePhase(step.to, facts, status));
      return true;
    }
    REGENT_RETURN_IF_ERROR(status);
    if (step.kind == MoveStep::Kind::kLift && step.fence == record_->returned_fence)
      REGENT_RETURN_IF_ERROR(HonourRenewals(*member, LeasesOfStore(*view)));
    if (step.kind == MoveStep::Kind::kRaise || step.kind == MoveStep::Kind::kLift) {
      REGENT_RETURN_IF_ERROR(SetFence(*member, step));
      if (Is(MovePhase::kServing) && facts.survey.has_value() && facts.survey->fences.empty())
        REGENT_RETURN_IF_ERROR(LookForLaterWrites(*member));
    } else if (step.kind == MoveStep::Kind::kCopyLeases || Is(MovePhase::kFollowing)) {
      REGENT_RETURN_IF_ERROR(CopyLeases(own));
    }
    return step.kind != MoveStep::Kind::kNothing;
  }

  absl::StatusOr<SourceSurvey> Survey(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(api::AlarmResult alarms, job_.Ask(member, AlarmOnSource({}), Patience()));
    if (PLANTED(context_.options.mutants.fences_with_nospace)) {
      for (api::AlarmMember& alarm : alarms.alarms) alarm.alarm = api::AlarmType::kCorrupt;
    }
    SourceSurvey survey{.fences = FencesIn(alarms, *record_)};
    const bool is_fenced = survey.fences.contains(record_->state.fence);
    // Clients wait for a fence that is to be lifted, too.
    const bool must_lift = NextMoveStep({.state = record_->state, .survey = survey}).kind == MoveStep::Kind::kLift;
    if (must_lift || Is(MovePhase::kServing) || (Is(MovePhase::kLeaving) && !is_fenced)) return survey;
    const uint64_t own_users = storage::UsersVersion(*context_.store.auth());
    REGENT_ASSIGN_OR_RETURN(survey.contents.revision, job_.ReadRevision(member, Patience()));
    MeasureLag(survey.contents.revision);
    REGENT_RETURN_IF_ERROR(ReadLeases(member));
    survey.contents.leases = DigestOfLeases(ttls_);
    survey.contents.users = own_users;
    if (SourceVersion::Of(record_->source.version).HasAuthStatus()) {
      REGENT_ASSIGN_OR_RETURN(survey.contents.users, job_.Ask(member, UsersVersionOnSource(), Patience()));
    }
    lead_.With([&](MoveNotes& notes) {
      notes.surveyed_check = record_->check;
      notes.newest_fence = survey.fences.empty() ? 0 : *survey.fences.rbegin();
      notes.has_other_alarm = alarms.alarms.size() > survey.fences.size();
      notes.has_same_users =
          survey.contents.users == storage::UsersVersion(*context_.store.auth()) || survey.contents.users == own_users;
      if (!notes.has_same_users && (Is(MovePhase::kFollowing) || Is(MovePhase::kDiffers)) &&
          notes.copies_wanted == notes.copies_done)
        ++notes.copies_wanted;
      survey.is_unanimous = notes.restored_fence == record_->state.fence;
    });
    return survey;
  }

  absl::StatusOr<SourceSurvey> SurveyKine(const SourceMember& member) {
    SourceSurvey survey{.contents = {.users = storage::UsersVersion(*context_.store.auth())}};
    REGENT_ASSIGN_OR_RETURN(survey.contents.revision, job_.ReadRevision(member, Patience()));
    MeasureLag(survey.contents.revision);
    lead_.With([this](MoveNotes& notes) {
      notes.surveyed_check = record_->check;
      notes.has_same_users = true;
    });
    return survey;
  }

  // With kine, all watches wait for the leader's copy. A put that is forwarded well into the leader's outage shows that another
  // member could copy. The voters take turns, because it is not known which one.
  void ReviewOutage(bool is_cut_off) {
    if (!is_cut_off) reached_at_ = job_.Now();
    const int64_t before = std::exchange(forwarded_revision_, context_.forwarded_revision.load());
    if (job_.Now() - reached_at_ < MoveJob::kPatience || forwarded_revision_ == before) return;
    reached_at_ = job_.Now();
    const absl::StatusOr<ClusterStatus> cluster = job_.ReadClusterStatus();
    if (!cluster.ok()) return;
    std::set<uint64_t> voters;
    for (const MemberStatus& member : cluster->members) {
      if (member.role == MemberRole::kVoter && member.state == MemberState::kReady && !member.slow &&
          member.id != cluster->member_id)
        voters.insert(member.id);
    }
    if (voters.empty()) return;
    const auto next = voters.upper_bound(cluster->member_id);
    LOG(WARNING) << "only other members reach kine: handing over the leadership";
    context_.node.MoveLeader(next == voters.end() ? *voters.begin() : *next,
                             [](const absl::StatusOr<std::monostate>&) {});
  }

  void MeasureLag(int64_t revision) {
    if (context_.revision() >= awaited_revision_) {
      awaited_revision_ = revision;
      awaited_since_ = job_.Now();
    }
    if (Is(MovePhase::kFollowing) || Is(MovePhase::kHolding))
      job_.AwaitRevision(revision, kShortPatience).IgnoreError();
    lead_.With([&](MoveNotes& notes) {
      notes.evidence.at = context_.Seconds();
      notes.evidence.source_revision = revision;
      notes.evidence.lag_ms = (job_.Now() - awaited_since_) / milliseconds(1);
    });
  }

  // Only new leases are asked for their TTL. On the way back, their time runs on the source before clients can renew them there.
  absl::Status ReadLeases(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(api::LeaseLeasesResult list, job_.Ask(member, LeasesOnSource(), Patience()));
    std::ranges::sort(list.leases);
    if (Is(MovePhase::kLeaving)) REGENT_RETURN_IF_ERROR(Renew(member, list.leases));
    std::erase_if(ttls_,
                  [&](const auto& one) { return !std::ranges::binary_search(list.leases, api::LeaseId{one.first}); });
    std::erase_if(list.leases, [this](api::LeaseId id) { return ttls_.contains(id.value); });
    const auto keep = [this](api::LeaseId id, const absl::StatusOr<api::LeaseTimeToLiveResult>& lease) {
      if (lease.ok() && lease->granted_ttl > 0) ttls_[id.value] = lease->granted_ttl;
      // Behind the fence, no lease ends. The source's leader has just not applied this one yet.
      const bool is_early = lease.ok() && lease->granted_ttl <= 0 && Is(MovePhase::kHolding);
      return is_early ? absl::UnavailableError("etcd's members disagree on a lease") : lease.status();
    };
    return AskEach<api::LeaseTimeToLiveResult>(
        member, list.leases, [](api::LeaseId id) { return TimeToLiveOnSource(id, false); }, keep);
  }

  absl::Status Renew(const SourceMember& member, const std::vector<api::LeaseId>& leases) {
    return AskEach<api::LeaseKeepAliveResult>(member, leases, RenewalOnSource,
                                              [this](api::LeaseId id, const auto& renewal) {
                                                if (renewal.ok()) renewed_.insert(id.value);
                                                return absl::OkStatus();
                                              });
  }

  // Until the end of the way back, the cluster has acknowledged renewals. A lease that has run out on the source cannot be
  // renewed there, so the fence must keep it for its TTL.
  absl::Status HonourRenewals(const SourceMember& member, const LeaseTtls& own) {
    const auto find_owed = [&] {
      std::vector<api::LeaseId> owed;
      for (const auto& [id, ttl] : own) {
        if (!renewed_.contains(id) && (job_.Now() - since_) / std::chrono::seconds(1) < ttl) owed.push_back({id});
      }
      return owed;
    };
    REGENT_RETURN_IF_ERROR(Renew(member, find_owed()));
    if (find_owed().empty()) return absl::OkStatus();
    return absl::UnavailableError(
        "a lease has run out on etcd, so writes wait for its TTL. A restart of etcd's leader renews it");
  }

  template <typename Result, typename Make, typename Take>
  absl::Status AskEach(const SourceMember& member, std::span<const api::LeaseId> leases, Make make, Take take) {
    for (size_t count = 0; !leases.empty(); leases = leases.subspan(count)) {
      if (IsLate()) return absl::DeadlineExceededError("etcd has too many new leases");
      count = std::min(kCallsAtOnce, leases.size());
      const auto results = job_.AwaitAll<Result>(count, [&](size_t i, api::Done<Result> done) {
        member.link->Ask(member.index, make(leases[i]), job_.Now() + kShortPatience, std::move(done));
      });
      REGENT_RETURN_IF_ERROR(results.status());
      for (size_t i = 0; i < count; ++i) REGENT_RETURN_IF_ERROR(take(leases[i], (*results)[i]));
    }
    return absl::OkStatus();
  }

  absl::Status CopyLeases(const LeaseTtls& own) {
    LeaseTtls changes;
    std::ranges::set_difference(ttls_, own, std::inserter(changes, changes.end()));
    for (const auto& [id, ttl] : own) {
      if (!ttls_.contains(id)) changes[id] = 0;
    }
    while (!changes.empty()) {
      LeaseTtls part;
      while (!changes.empty() && part.size() < kLeasesPerCommand) part.insert(changes.extract(changes.begin()));
      REGENT_RETURN_IF_ERROR(job_.Propose(storage::LeasesCommand(record_->state, part)));
    }
    return absl::OkStatus();
  }

  absl::Status SetFence(const SourceMember& member, const MoveStep& step) {
    const bool raises = step.kind == MoveStep::Kind::kRaise;
    api::AlarmRequest alarm{raises ? api::AlarmAction::kActivate : api::AlarmAction::kDeactivate,
                            record_->FenceId(step.fence), api::AlarmType::kCorrupt};
    if (PLANTED(context_.options.mutants.fences_with_nospace)) alarm.alarm = api::AlarmType::kNoSpace;
    LOG(INFO) << (raises ? "raising" : "lifting") << " fence " << step.fence << " on etcd";
    return job_.Ask(member, AlarmOnSource(alarm), Patience()).status();
  }

  // Somebody has disarmed the fence, or a recovery has lost the way back.
  absl::Status LookForLaterWrites(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(const int64_t revision, job_.ReadRevision(member));
    lead_.With([&](MoveNotes& notes) {
      storage::MoveEvidence& known = notes.evidence;
      if (known.hashed_fence != record_->state.fence ||
          revision <= std::max(known.hashed_revision, known.source_revision))
        return;
      known.difference = absl::StrCat("etcd ran without its fence, and has taken writes up to revision ", revision);
    });
    return absl::OkStatus();
  }

  absl::Status ChangePhase(MovePhase to, const MoveFacts& facts, const absl::Status& surveyed) {
    api::MoveRequest command = storage::TransitionCommand(facts.state, to);
    std::string why = facts.is_kine ? "kine's last writes were not copied within three seconds"
                                    : "etcd was not fenced and copied within three seconds";
    if (!surveyed.ok()) why = std::string(surveyed.message());
    if (facts.survey.has_value() && facts.survey->contents.users != facts.store.users)
      why = "etcd's users have just changed";
    lead_.With([&](MoveNotes& notes) {
      if (Is(MovePhase::kLeaving) && notes.restored_fence == facts.state.fence)
        command.data = storage::EncodeMoveSource(notes.restored);
      notes.evidence.abandoned = Is(MovePhase::kHolding) && to == MovePhase::kFollowing ? why : "";
    });
    return job_.Propose(std::move(command));
  }

  MoveJob& job_;
  MoveLead& lead_;
  MoveContext& context_ = job_.context();
  std::shared_ptr<const storage::MoveRecord> record_ = context_.none;  // when the step began
  MonotonicTime since_;                                                // it has this state
  LeaseTtls ttls_;                                                     // of the source
  std::set<int64_t> renewed_;                                          // there, in this state
  int64_t awaited_revision_ = 0;
  MonotonicTime awaited_since_;
  MonotonicTime reached_at_ = job_.Now();
  int64_t forwarded_revision_ = 0;
};

}  // namespace

void RunStepper(MoveJob& job, MoveLead& lead) { Stepper(job, lead).Run(); }

}  // namespace regent::server
