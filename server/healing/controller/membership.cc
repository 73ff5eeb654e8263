#include "server/healing/controller/membership.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "server/core/membership/find_member.h"
#include "server/healing/placement/pair.h"
#include "storage/cluster/admissions.h"

namespace regent::server {
namespace {

constexpr Duration kLoadInterval = std::chrono::seconds(1);

}  // namespace

Membership::Membership(Replica& replica, Proposer& proposer, const Leadership& leadership,
                       std::vector<NamedMember> named, Events events)
    : directory(replica, proposer, std::move(named),
                [this] {
                  events_.on_changed();
                  changes.Advance();
                }),
      changes(replica.seams, replica.options, replica.driver, replica.applier, [this] { return ForChanges(); }),
      history(replica, proposer, directory, leadership),
      reports(replica.seams.raft_loop, replica.seams.transport, replica.options, [this] { return DescribeSelf(); }),
      progress(replica, reports),
      controller(replica.seams.raft_loop, replica.options, [this] { return Observe(); },
                 {.propose = std::bind_front(&Membership::ProposeVoters, this),
                  .remove =
                      [this](uint64_t id) {
                        Propose(views.RetirementOf(*directory.view(), id), [](const absl::Status& status) {
                          LOG_IF(WARNING, !status.ok()) << "failed to remove the member: " << status;
                        });
                      }}),
      stop_permission(replica.seams.raft_loop, replica.seams.transport, replica.options, proposer.random().Next(),
                      {.look = [this] { return LookBeforeStop(); },
                       .holds_without =
                           [this](raft::NodeId id, std::optional<MonotonicTime> since) {
                             return views.HoldsWithout(views.Voters(*directory.view()), id, since);
                           },
                       .call_voters =
                           [this] {
                             replica_.gate.WaitOnRaftLoop(replica_.Bounded(MonotonicTime::max()),
                                                          ReadGate::Until::kLeaderIsConfirmed,
                                                          [](const absl::Status&) {});
                           },
                       .expect_stop = [this](raft::NodeId id) { reports.ExpectStop(id); },
                       .running = [this] { return reports.Running(); }}),
      left_behind(replica.seams.raft_loop, replica.options),
      joining(replica, proposer, directory, reports),
      own_settings(replica, proposer, directory, leadership),
      spare_reports(replica.seams.raft_loop, replica.options),
      loads(replica.options.mutants),
      views({replica, reports, spare_reports, loads, progress}),
      copy_controller(replica.seams.raft_loop, replica.options, ForCopies()),
      other_histories({replica, directory, reports, spare_reports, history, left_behind}),
      spare_answers(
          {replica, leadership, directory, views, reports, progress, spare_reports, other_histories, own_settings}),
      status_reader_({replica, directory, views, reports, spare_reports, loads, controller, copy_controller, history,
                      other_histories, left_behind, progress}),
      replica_(replica),
      proposer_(proposer),
      leadership_(leadership),
      events_(std::move(events)) {}

void Membership::Tick() {
  changes.Advance();
  history.Tick();
  reports.NoteAddresses(directory.view()->members);
  reports.Tick(replica_.driver.configuration());
  replica_.driver.SetHeldByAll(reports.ShortestLog());
  progress.Tick(directory.view()->healing);
  spare_reports.Tick(directory.view()->spares);
  ObserveLoads();
  controller.Tick();
  copy_controller.Tick();
  own_settings.Tick();
  if (leadership_.leads() && !replica_.stopping.load()) joining.EndExpiredToken();
  stop_permission.Tick();
  const RaftDriver::Position persisted = replica_.driver.persisted();
  left_behind.Tick(replica_.driver.leader() != 0, {.term = persisted.term, .index = persisted.index});
}

void Membership::OnReport(raft::NodeId from, MemberReport report) {
  if (!history.OnReport(from, report)) report.last_index = report.applied = {};
  reports.OnReport(from, report);
}

void Membership::OnMessage(raft::NodeId from) {
  reports.OnMessage(from);
  stop_permission.OnMessage();
}

// The note does not tell its reason.
void Membership::OnOffer(raft::NodeId from) {
  if (directory.view()->healing) progress.OnOffer(from);
  if (replica_.options.on_offer_to_lead) replica_.options.on_offer_to_lead(from.value);
}

// A sole voter can never stop without a pause, and a copy needs no quorum.
bool Membership::CanLeaveForRepair() {
  const std::optional<MonotonicTime> since = std::exchange(could_leave_since_, std::nullopt);
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  if (!cluster->healing && !PLANTED(replica_.options.mutants.repair_without_healing)) return false;
  const raft::NodeId self{replica_.options.member_id};
  const VotersView view = views.Voters(*cluster);
  // The repair knows only the listed addresses. A member that merely hears its peers may have missed their new ones.
  const MonotonicTime contact_by = replica_.seams.raft_loop.Now() - replica_.options.election_timeout;
  const bool has_source = std::ranges::any_of(view.members, [&](const MemberView& member) {
    return IsSoundPeer(member) &&
           replica_.seams.transport.ConnectedSince(member.id).value_or(MonotonicTime::max()) <= contact_by;
  });
  if (!has_source || (replica_.options.can_be_repaired && !replica_.options.can_be_repaired())) return false;
  if (replica_.driver.configuration().voters.size() == 1) return true;
  if (!views.HoldsWithout(view, self)) return false;
  could_leave_since_ = since.value_or(replica_.seams.raft_loop.Now());
  return views.HoldsWithout(view, self, could_leave_since_);
}

raft::NodeId Membership::FindSoundVoter() const {
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  if (!cluster->healing) return raft::kNobody;
  const VotersView view = views.Voters(*cluster);
  const auto found =
      std::ranges::find_if(view.members, [this](const MemberView& one) { return one.votes && IsSoundPeer(one); });
  return found == view.members.end() ? raft::kNobody : found->id;
}

bool Membership::IsSoundPeer(const MemberView& member) const {
  return member.id.value != replica_.options.member_id && member.able &&
         reports.Judge(member.id).details.value_or(ReportDetails()).problem.empty();
}

// ---- what this member knows ----------------------------------------------------------------------------------------

MemberReports::Own Membership::DescribeSelf() {
  RaftDriver& driver = replica_.driver;
  const RaftDriver::Position persisted = driver.persisted();
  return {.report = {.leader = {driver.leader()},
                     .last_term = persisted.term,
                     .last_index = persisted.index,
                     .applied = replica_.applier.applied(),
                     .step = driver.UsualStep(),
                     .has_space = !replica_.log.room_low() && !replica_.log.waits_for_space(),
                     .stopping = replica_.stopping.load(),
                     .details = DescribeDetails()},
          .committed = driver.committed(),
          .address = [this](raft::NodeId to, ReportDetails& details) { history.Describe(to, details); }};
}

ReportDetails Membership::DescribeDetails() const {
  constexpr int64_t kDay = 24 * 3600;
  const NodeOptions& options = replica_.options;
  const bool is_recent = options.repairs > 0 && options.UnixSeconds() - options.repaired_at < kDay;
  ReportDetails details{.quota_bytes = directory.quota_bytes(),
                        .data_bytes = replica_.log.store_bytes(),
                        .free_bytes = replica_.log.free_bytes(),
                        .repairs = is_recent ? options.repairs : 0,
                        .version = options.version,
                        .problem = events_.problem().substr(0, kProblemBytesMax),
                        .capacity = options.capacity ? options.capacity() : Capacity(),
                        .may_be_spare = options.repairs_itself,
                        .copies = events_.copies(),
                        .progress = progress.Describe(),
                        .witness = events_.witness()};
  if (details.free_bytes > 0) details.capacity.disk_bytes = details.free_bytes + details.data_bytes;
  history.Describe(raft::kNobody, details);
  return details;
}

StopPermission::Situation Membership::LookBeforeStop() const {
  const raft::Configuration& all = replica_.driver.configuration();
  const raft::NodeId self{replica_.options.member_id};
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  const VotersView view = views.Voters(*cluster);
  return {.healing = cluster->healing,
          .leader = {replica_.driver.leader()},
          .votes = IsPair(view) ? raft::IsVoter(all, self) && MayGetSuccessor(view, self)
                                : std::ranges::count(all.voters, self) > 0 && all.voters.size() > 1,
          .quorum = views.ToleranceOf(view) >= 0};
}

Controller::Observation Membership::Observe() const {
  const bool settled = changes.Idle();  // first, so that the view has the change that has ended
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  VotersView view = views.Voters(*cluster);
  const int tolerance = views.ShownTolerance(view);
  return {.view = std::move(view),
          .tolerance = tolerance,
          .judged = reports.settled(),
          .healing = cluster->healing,
          .leads = leadership_.leads() && !replica_.stopping.load(),
          .settled = settled,
          .members = {cluster, &cluster->members},
          .changes = {cluster, &cluster->voter_changes}};
}

bool Membership::ProposeVoters(const api::VotersRequest& voters, bool with_pact) {
  if (!with_pact) return changes.ProposeVoters(voters, 0);
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  return cluster->witness.has_value() &&
         changes.ProposeVoters(voters, cluster->witness->NewPact(proposer_.random().Next()));
}

MembershipChanges::Known Membership::ForChanges() const {
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  return {.cluster = cluster,
          .is_gone = [this](uint64_t id) { return views.IsGone(id); },
          .has_answered = std::bind_front(&MemberReports::HasAnswered, &reports),
          .make_room = [this, cluster] { return views.MakeRoom(*cluster); },
          .has_enough_copies = [this, cluster] { return views.HasEnoughCopies(*cluster); },
          .promoted = promoted_};
}

// ---- the copies ----------------------------------------------------------------------------------------------------

void Membership::ObserveLoads() {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (now < observe_loads_at_) return;
  observe_loads_at_ = now + kLoadInterval;
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  const uint64_t data_bytes = replica_.log.store_bytes();
  std::set<uint64_t> ids;
  for (const api::Member& member : cluster->members) {
    const MemberReports::Judgement judgement = reports.Judge({member.id});
    const bool is_known = judgement.state != MemberState::kUnreachable && judgement.details.has_value();
    loads.Observe(now, member.id, is_known ? judgement.details->capacity : Capacity(), data_bytes,
                  judgement.state == MemberState::kCatchingUp);
    ids.insert(member.id);
  }
  for (const storage::NodeRecord& spare : cluster->spares) {
    const SpareReports::Judgement& judgement = spare_reports.Judge(spare.id);
    loads.Observe(now, spare.id, judgement.responds ? judgement.report.capacity : Capacity(), data_bytes,
                  /*is_copying=*/false);
    ids.insert(spare.id);
  }
  loads.KeepOnly([&ids](uint64_t id) { return ids.contains(id); });
  if (!leadership_.leads() || !cluster->healing) return;
  if (std::optional<api::SettingRequest> mark = loads.FindOutdatedMark(now, cluster->settings)) {
    own_settings.Change(*std::move(mark), [](const absl::Status&) {});  // the next look repeats it
  }
}

CopyController::Environment Membership::ForCopies() {
  return {.leads = [this] { return leadership_.leads() && !replica_.stopping.load(); },
          .view =
              [this] {
                const std::shared_ptr<const ClusterView> cluster = directory.view();
                return views.Placement(*cluster, views.Voters(*cluster));
              },
          .obstacle = [this] { return FindCopyObstacle(); },
          .name =
              [this](raft::NodeId id) {
                const std::shared_ptr<const ClusterView> cluster = directory.view();
                const storage::NodeRecord* const spare = cluster->FindSpare(id.value);
                return spare != nullptr ? spare->name : NameOf(cluster->members, id.value);
              },
          .propose = [this](const CopyChoice& choice, auto done) { ProposeCopy(choice, std::move(done)); }};
}

std::string Membership::FindCopyObstacle() const {
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  if (!cluster->healing) return "healing is off";
  if (!reports.settled()) return "there is no leader, or a new one";
  if (views.ToleranceOf(views.Voters(*cluster)) < 0) return "the quorum is lost";
  return changes.Idle() ? "" : "another change of the members is in progress";
}

void Membership::ProposeCopy(const CopyChoice& choice, absl::AnyInvocable<void(absl::Status)> done) {
  const uint64_t id = choice.id.value;
  if (choice.why == CopyChoice::Why::kSurplus) {
    return proposer_.ProposeOwn(api::MemberRemoveRequest{.id = id, .becomes_spare = true}, 0, std::move(done));
  }
  const std::shared_ptr<const ClusterView> cluster = directory.view();
  const storage::NodeRecord* const spare = cluster->FindSpare(id);
  if (spare == nullptr) return done(absl::AbortedError("the spare was removed"));
  promoted_ = proposer_.random().Next() | 1;
  proposer_.ProposeOwn(api::MemberJoinRequest{.id = promoted_,
                                              .name = spare->name,
                                              .peer_urls = spare_reports.Judge(id).report.peer_urls,
                                              .key = spare->key,
                                              .unix_seconds = replica_.options.UnixSeconds(),
                                              .replaces = id},
                       0, std::move(done));
}

// ---- the interface for operators -----------------------------------------------------------------------------------

void Membership::OnRemoved() {
  is_refused_as_removed_ = true;
  std::vector<api::Member> rest = directory.view()->members;
  std::erase_if(rest, [this](const api::Member& member) { return member.id == replica_.options.member_id; });
  replica_.driver.OnRemoved(std::move(rest));
  replica_.driver.SetSilent(true);
}

void Membership::ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) {
  replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable {
    ClusterStatus status = status_reader_.Read();
    status.was_removed |= is_refused_as_removed_;
    done(std::move(status));
  });
}

void Membership::ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) {
  own_settings.Change(std::move(setting), std::move(done));
}

void Membership::ChooseUpgrade(storage::UpgradeChoice::Kind choice, absl::AnyInvocable<void(absl::Status)> done) {
  Propose(
      storage::CommandToStore(storage::UpgradeChoice{choice, replica_.options.command_format_max}, TimeThatMakesRoom()),
      std::move(done));
}

int64_t Membership::TimeThatMakesRoom() const {
  return storage::TimeThatMakesRoom(directory.view()->admissions, [this] { return replica_.options.UnixSeconds(); });
}

void Membership::RemoveMember(uint64_t id, absl::AnyInvocable<void(absl::Status)> done) {
  Propose(api::MemberRemoveRequest{.id = id}, std::move(done));
}

void Membership::IssueToken(TokenTerms terms, absl::AnyInvocable<void(absl::StatusOr<IssuedToken>)> done) {
  joining.IssueToken(terms, std::move(done));
}

void Membership::RevokeTokens(absl::AnyInvocable<void(absl::Status)> done) { joining.RevokeTokens(std::move(done)); }

void Membership::Propose(api::WriteRequest request, absl::AnyInvocable<void(absl::Status)> done) {
  replica_.seams.raft_loop.Post([this, request = std::move(request), done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    proposer_.ProposeOwn(std::move(request), 0, std::move(done));
  });
}

}  // namespace regent::server
