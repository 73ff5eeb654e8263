// The cutover driver of move_lead.h.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/features/move/move_lead.h"
#include "server/features/move/move_steps.h"
#include "server/features/move/source_surveyor.h"
#include "storage/cluster/archive_rows.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using storage::MovePhase;

// For the time when etcd no longer answers.
void KeepVoters(const std::vector<SurveyedUrl>& urls, storage::MoveEvidence& evidence) {
  const auto first = std::ranges::find_if(urls, [](const SurveyedUrl& url) { return !url.members.empty(); });
  if (first == urls.end() || !IsOneCluster(urls)) return;
  const std::vector<storage::EtcdMember> before = std::exchange(evidence.voters, {});
  for (const api::Member& member : first->members) {
    if (member.is_learner || member.name.empty()) continue;  // it has never started
    const storage::EtcdMember reached{member.name, member.peer_urls, true};
    const bool answers =
        std::ranges::any_of(urls, [&](const SurveyedUrl& url) { return url.status.member_id == member.id; });
    evidence.voters.push_back({member.name, member.peer_urls, answers || std::ranges::count(before, reached) > 0});
  }
  std::ranges::sort(evidence.voters, {}, &storage::EtcdMember::name);
  evidence.quota_bytes = 0;
  for (const SurveyedUrl& url : urls) {
    const int64_t quota = url.status.quota_bytes;
    if (quota > 0 && (evidence.quota_bytes == 0 || quota < evidence.quota_bytes)) evidence.quota_bytes = quota;
  }
}

class CutoverDriver {
 public:
  CutoverDriver(MoveJob& job, MoveLead& lead) : job_(job), lead_(lead) {}

  void Run() {
    while (!job_.is_ended()) {
      const std::shared_ptr<const storage::MoveRecord> before = std::exchange(record_, context_.record());
      job_.Expect(record_->state);
      const bool is_new = before->state != record_->state;
      if (is_new) since_ = job_.Now();
      leases_.Begin(*record_, Is(MovePhase::kHolding) ? since_ + kHoldMax : MonotonicTime::max());
      const absl::StatusOr<bool> has_acted = Step(is_new);
      lead_.Note(MoveDuty::kCutoverDriver, has_acted.status());
      ReviewOutage(!is_reached_ && record_->state.TakesCopies());
      if (has_acted.value_or(false) && ++steps_in_a_row_ < kStepsInARowMax) continue;
      steps_in_a_row_ = 0;
      const bool is_checking = Is(MovePhase::kFollowing) && record_->check > record_->evidence.checked;
      const bool is_urgent = Is(MovePhase::kLeaving) || !has_acted.ok() || !is_reached_ || is_checking;
      const Duration pause = milliseconds(Is(MovePhase::kHolding) ? 10 : is_urgent ? 250 : 2000);
      const auto is_ordered = [this] {
        return context_.record()->check != record_->check || context_.record()->source != record_->source;
      };
      job_.WaitUntil(is_ordered, pause).IgnoreError();
    }
  }

 private:
  static constexpr Duration kHoldMax = std::chrono::seconds(3);
  static constexpr int kStepsInARowMax = 10;  // a fence may stay without effect, beside another alarm CORRUPT

  bool Is(MovePhase phase) const { return record_->state.phase == phase; }
  // Clients wait from the start of the holding, so the fence comes before the first survey.
  absl::StatusOr<bool> Step(bool is_new) {
    if (is_new && Is(MovePhase::kHolding) && !record_->source.is_kine) {
      REGENT_ASSIGN_OR_RETURN(const SourceMember member, job_.ChooseMember());
      REGENT_RETURN_IF_ERROR(SetFence(member, api::AlarmAction::kActivate, record_->state.fence));
    }
    const uint64_t users_before = storage::UsersVersion(*context_.store.auth());
    const SourceSurvey& survey = surveyor_.Take(record_);
    if (context_.state() != record_->state) return true;
    is_reached_ = survey.member.has_value();
    SourceEvaluation evaluation = EvaluateSource(survey, *record_, context_.Seconds(), context_.options.mutants);
    MoveFacts facts{.state = record_->state, .survey = evaluation.facts, .is_kine = record_->source.is_kine};
    const bool is_unanimous = Publish(survey, evaluation, users_before);
    if (facts.survey.has_value()) facts.survey->is_unanimous = is_unanimous;
    const std::shared_ptr<const storage::View> view = context_.store.view();
    const bool compares_leases = !facts.is_kine && surveyor_.is_complete() &&
                                 (Is(MovePhase::kFollowing) || Is(MovePhase::kHolding) || Is(MovePhase::kLeaving));
    const storage::LeaseTtls own = compares_leases ? leases_.Own(*view) : storage::LeaseTtls();
    facts.store = {view->revision().value, DigestOfLeases(own), storage::UsersVersion(*context_.store.auth())};
    if (Is(MovePhase::kHolding) && facts.survey.has_value()) {
      // After `view`, so that the search covers the revision with which the cluster would switch.
      if (const absl::Status fit = CheckLaterValues(); !fit.ok()) {
        evaluation.findings.push_back({.stops = true, .text = std::string(fit.message())});
        facts.survey->has_obstacle = true;
      }
    }
    facts.is_late = Is(MovePhase::kHolding) && job_.Now() - since_ > kHoldMax;
    const MoveStep step = NextMoveStep(facts, context_.options.mutants);
    if (step.kind == MoveStep::Kind::kPropose) {
      REGENT_RETURN_IF_ERROR(ChangePhase(step.to, facts, evaluation));
      return true;
    }
    if (!is_reached_) return false;
    REGENT_RETURN_IF_ERROR(ChangeAlarms(step, *survey.member));
    if (Is(MovePhase::kLeaving)) REGENT_RETURN_IF_ERROR(KeepClusterId(survey.urls));
    if (compares_leases && (step.kind == MoveStep::Kind::kCopyLeases || Is(MovePhase::kFollowing)))
      REGENT_RETURN_IF_ERROR(leases_.Copy(own));
    return step.kind != MoveStep::Kind::kNothing;
  }

  // Clients may have written a large value since the operator's check.
  absl::Status CheckLaterValues() {
    REGENT_ASSIGN_OR_RETURN(const LargestValue largest,
                            FindLargestValue(job_, lead_.With([](const MoveNotes& notes) { return notes.largest; })));
    lead_.With([&](MoveNotes& notes) { notes.largest = largest; });
    return CheckRequestLimits(job_, largest);
  }

  // Returns whether the verifier has confirmed the restore. Any obstacle voids that, because the operator must then act.
  bool Publish(const SourceSurvey& survey, const SourceEvaluation& evaluation, uint64_t users_before) {
    const uint64_t users = storage::UsersVersion(*context_.store.auth());
    return lead_.With([&](MoveNotes& notes) {
      for (const storage::SourceFinding& finding : evaluation.findings) {
        const bool is_new =
            std::ranges::count(notes.evidence.findings, finding.name, &storage::SourceFinding::name) == 0;
        LOG_IF(WARNING, is_new && finding.warns) << "the move needs attention: " << finding.text;
      }
      notes.evidence.evaluated = record_->state;
      notes.evidence.evaluated_source = survey.source_digest;
      notes.evidence.findings = evaluation.findings;
      // After the switch, a check only asks for a new survey. Before it, the verifier answers the checks.
      if (Is(MovePhase::kServing)) notes.evidence.checked = record_->check;
      if (!Is(MovePhase::kLeaving)) KeepVoters(survey.urls, notes.evidence);
      if (!evaluation.facts.has_value() || evaluation.facts->has_obstacle) notes.restored_fence = 0;
      if (!surveyor_.is_complete()) return false;
      notes.surveyed_check = record_->check;
      notes.has_same_users = survey.member->contents.users == users || survey.member->contents.users == users_before;
      if (!notes.has_same_users && (Is(MovePhase::kFollowing) || Is(MovePhase::kDiffers)) &&
          notes.copies_wanted == notes.copies_done)
        ++notes.copies_wanted;
      return notes.restored_fence == record_->state.fence;
    });
  }

  // A restore can change it, and the source must stay fenced if the way back is cancelled.
  absl::Status KeepClusterId(const std::vector<SurveyedUrl>& urls) {
    const auto first = std::ranges::find_if(urls, [](const SurveyedUrl& url) { return url.error.empty(); });
    storage::MoveSource source = context_.record()->source;
    if (first == urls.end() || !IsOneCluster(urls) || source != record_->source) return absl::OkStatus();
    if (std::exchange(source.cluster_id, first->status.cluster_id) == first->status.cluster_id) return absl::OkStatus();
    return job_.Propose(
        storage::MoveCommand(storage::MoveKind::kSource, record_->state, 0, storage::EncodeMoveSource(source)));
  }

  // A report well into the leader's outage shows that another member could copy. The voters take turns, because it is not known
  // which one.
  void ReviewOutage(bool is_cut_off) {
    if (!is_cut_off) reached_at_ = job_.Now();
    if (job_.Now() - reached_at_ < MoveJob::kTimeout) reports_ = context_.reports.load();
    if (reports_ == context_.reports.load()) return;
    reached_at_ = job_.Now();
    const absl::StatusOr<ClusterStatus> cluster = job_.ReadClusterStatus();
    if (!cluster.ok()) return;
    std::set<uint64_t> voters;
    for (const MemberStatus& member : cluster->members) {
      if (member.role == MemberRole::kVoter && member.state == MemberState::kReady && !member.slow &&
          member.id != cluster->member_id)
        voters.insert(member.id);
    }
    const std::shared_ptr<SourceLink> link = context_.link.Load();
    if (voters.empty() || link == nullptr || link->HasSoundMember()) return;
    const auto next = voters.upper_bound(cluster->member_id);
    LOG(WARNING) << "only other members reach " << record_->source.name() << ": handing over the leadership";
    context_.node.MoveLeader(next == voters.end() ? *voters.begin() : *next,
                             [](const absl::StatusOr<std::monostate>&) {});
  }

  absl::Status ChangeAlarms(const MoveStep& step, const SurveyedMember& seen) {
    using enum MoveStep::Kind;
    const SourceMember& member = surveyor_.member();
    if (step.kind == kLift && step.fence == record_->returned_fence)
      REGENT_RETURN_IF_ERROR(leases_.HonourRenewals(member));
    for (const api::AlarmMember& alarm : seen.alarms) {
      // The file of the way back may have one beside its fence.
      const bool ends = step.kind == kLift ? alarm.member_id == record_->FenceId(step.fence)
                                           : step.kind == kEndNoSpace && !record_->IsFenceId(alarm.member_id);
      if (!ends || alarm.alarm != api::AlarmType::kNoSpace) continue;
      REGENT_RETURN_IF_ERROR(
          job_.Ask(member, AlarmOnSource({api::AlarmAction::kDeactivate, alarm.member_id, alarm.alarm})).status());
    }
    if (step.kind == kLift) return SetFence(member, api::AlarmAction::kDeactivate, step.fence);
    if (step.kind != kRaise && step.kind != kRenew) return absl::OkStatus();
    for (const uint32_t fence : FencesIn(seen.alarms, *record_)) {
      if (step.kind == kRenew && fence <= record_->state.fence)
        REGENT_RETURN_IF_ERROR(SetFence(member, api::AlarmAction::kDeactivate, fence));
    }
    REGENT_RETURN_IF_ERROR(SetFence(member, api::AlarmAction::kActivate, step.fence));
    return seen.takes_writes ? LookForLaterWrites(member) : absl::OkStatus();
  }

  absl::Status SetFence(const SourceMember& member, api::AlarmAction action, uint32_t fence) {
    api::AlarmRequest alarm{action, record_->FenceId(fence), api::AlarmType::kCorrupt};
    if (PLANTED(context_.options.mutants.fences_with_nospace)) alarm.alarm = api::AlarmType::kNoSpace;
    LOG(INFO) << (action == api::AlarmAction::kActivate ? "raising" : "lifting") << " fence " << fence << " on etcd";
    return job_.Ask(member, AlarmOnSource(alarm), MoveJob::TimeoutIn(record_->state.phase)).status();
  }

  // The fence had no effect, or a recovery has lost the way back.
  absl::Status LookForLaterWrites(const SourceMember& member) {
    REGENT_ASSIGN_OR_RETURN(const int64_t revision, job_.ReadRevision(member));
    lead_.With([&](MoveNotes& notes) {
      storage::MoveEvidence& known = notes.evidence;
      const int64_t fenced = std::max(known.hashed_revision, known.source_revision);
      const bool has_grown = Is(MovePhase::kLeaving) ? revision > context_.revision()
                                                     : known.hashed_fence == record_->state.fence && revision > fenced;
      if (has_grown)
        known.difference = absl::StrCat("etcd ran without its fence, and has taken writes up to revision ", revision);
    });
    return absl::OkStatus();
  }

  absl::Status ChangePhase(MovePhase to, const MoveFacts& facts, const SourceEvaluation& evaluation) {
    api::MoveRequest command = storage::TransitionCommand(facts.state, to);
    std::string why = facts.is_kine ? "kine's last writes were not copied within three seconds"
                                    : "etcd was not fenced and copied within three seconds";
    if (facts.survey.has_value() && facts.survey->contents.users != facts.store.users)
      why = "etcd's users have just changed";
    const auto obstacle = std::ranges::find_if(evaluation.findings, &storage::SourceFinding::stops);
    if (obstacle != evaluation.findings.end()) why = obstacle->text;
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
  SourceLeases leases_{job_, lead_};
  SourceSurveyor surveyor_{job_, lead_, leases_};
  std::shared_ptr<const storage::MoveRecord> record_ = context_.none;  // when the step began
  MonotonicTime since_;                                                // it has this state
  int steps_in_a_row_ = 0;
  bool is_reached_ = true;  // by the last survey
  MonotonicTime reached_at_ = job_.Now();
  uint64_t reports_ = 0;  // MoveContext::reports, until the outage has lasted a while
};

}  // namespace

void RunCutoverDriver(MoveJob& job, MoveLead& lead) { CutoverDriver(job, lead).Run(); }

}  // namespace regent::server
