#include "server/members/membership.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "api/contract/errors.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "server/members/find_member.h"
#include "server/voters/availability.h"
#include "server/voters/choose.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

using Settings = storage::SettingMap;
using storage::IsHealingOn;
using storage::ZoneOf;

constexpr int kGoneAfter = 10;  // E of silence; then another machine may take over the name of a lost member
// Then a spare takes over the copy of a lost member. One that still catches up has longer.
constexpr int kCopyGoneAfter = 30;  // E without being able
constexpr Duration kCatchUpMax = std::chrono::hours(1);

// "" if the setting has its default.
std::string Find(const Settings& settings, const std::string& name) {
  const auto found = settings.find(name);
  return found == settings.end() ? "" : found->second;
}

void AddBackups(const Settings& settings, ClusterStatus& status) {
  status.expects_backups = Find(settings, std::string(storage::kExpectBackupsSetting)) == "on";
  for (auto* nodes : {&status.members, &status.spares}) {
    for (MemberStatus& node : *nodes)
      node.has_backup_dir = settings.contains(storage::MemberSetting(storage::kBackupDirSettings, node.id));
  }
}

}  // namespace

Membership::Membership(Replica& replica, Proposer& proposer, std::vector<NamedMember> named, Events events)
    : directory(replica, proposer, std::move(named),
                [this] {
                  events_.on_changed();
                  changes.Advance();
                }),
      changes(replica.seams, replica.options, replica.driver, replica.applier,
              [this] {
                return MembershipChanges::Known{
                    .members = directory.current(),
                    .was_removed = [this](uint64_t id) { return directory.WasRemoved(id); },
                    .healing = IsHealingOn(*directory.settings()),
                    .admissions = directory.admissions(),
                    .is_gone = [this](uint64_t id) { return IsGone(id); },
                    .settings = directory.settings(),
                    .make_room = [this] { return MakeRoom(); },
                    .has_enough_copies =
                        [this] {
                          return IsHealingOn(*directory.settings()) &&
                                 replica_.applier.command_format() >= storage::kSparesFormat &&
                                 !LacksCopy({.voters = View(), .copies_wanted = CopiesWanted()});
                        },
                    .promoted = promoted_};
              }),
      history(replica, proposer, directory, [this] { return events_.leads(); }),
      reports(replica.seams.raft_loop, replica.seams.transport, replica.options, [this] { return DescribeSelf(); }),
      controller(replica.seams.raft_loop, replica.options, [this] { return Observe(); },
                 {.propose = [this](const api::VotersRequest& voters) { return changes.ProposeVoters(voters); },
                  .remove =
                      [this](uint64_t id) {
                        Propose(RetirementOf(id), [](const absl::Status& status) {
                          LOG_IF(WARNING, !status.ok()) << "failed to remove the member: " << status;
                        });
                      }}),
      stop_permission(replica.seams.raft_loop, replica.seams.transport, replica.options, proposer.random().Next(),
                      {.look = [this] { return LookBeforeStop(); },
                       .holds_without = [this](raft::NodeId id) { return HoldsWithout(id); },
                       .expect_stop = [this](raft::NodeId id) { reports.ExpectStop(id); },
                       .running = [this] { return reports.Running(); }}),
      left_behind(replica.seams.raft_loop, replica.options),
      joining(replica, proposer, directory, reports),
      own_settings(replica, proposer, directory, [this] { return events_.leads(); }),
      spare_reports(replica.seams.raft_loop, replica.options),
      loads(replica.options.mutants),
      copy_controller(replica.seams.raft_loop, replica.options, ForCopies()),
      other_histories({replica, directory, reports, spare_reports, history, left_behind}),
      replica_(replica),
      proposer_(proposer),
      events_(std::move(events)) {}

void Membership::Tick() {
  changes.Advance();
  history.Tick();
  reports.Tick(replica_.driver.configuration());
  spare_reports.Tick(*directory.spares());
  ObserveLoads();
  controller.Tick();
  copy_controller.Tick();
  own_settings.Tick();
  stop_permission.Tick();
  const RaftDriver::Position persisted = replica_.driver.persisted();
  left_behind.Tick(replica_.driver.leader() != 0, {.term = persisted.term, .index = persisted.index});
}

void Membership::OnReport(raft::NodeId from, MemberReport report) {
  if (!history.OnReport(from, report)) report.last_index = report.applied = {};
  reports.OnReport(from, report);
}

// A machine that is a member under another ID needs no admission.
api::MemberRemoveRequest Membership::RetirementOf(uint64_t id) const {
  const std::shared_ptr<const std::vector<api::Member>> members = directory.current();
  const api::Member* const member = FindMember(*members, id);
  const bool has_own_key = member != nullptr && !member->key.empty() &&
                           std::count_if(members->begin(), members->end(),
                                         [member](const api::Member& one) { return one.key == member->key; }) == 1;
  return {.id = id, .retires = has_own_key && replica_.applier.command_format() >= storage::kRepairsFormat};
}

std::optional<api::MemberRemoveRequest> Membership::MakeRoom() const {
  if (!IsHealingOn(*directory.settings()) || replica_.applier.command_format() < storage::kRepairsFormat)
    return std::nullopt;
  raft::NodeId longest;
  for (const raft::NodeId id : replica_.driver.configuration().learners) {
    if (IsGone(id.value) && reports.Judge(id).silence > reports.Judge(longest).silence) longest = id;
  }
  if (longest != raft::kNobody) return RetirementOf(longest.value);
  const std::shared_ptr<const std::vector<storage::Spare>> spares = directory.spares();
  if (spares->empty() || spares->size() + directory.current()->size() < kNodesMax) return std::nullopt;
  const uint64_t spare = std::ranges::max_element(*spares, {}, [this](const storage::Spare& one) {
                           return spare_reports.Judge(one.id).silence;
                         })->id;
  return IsGone(spare) ? std::optional(api::MemberRemoveRequest{.id = spare, .retires = true}) : std::nullopt;
}

// A sole voter can never stop without a pause, and a copy needs no quorum.
bool Membership::CanLeaveForRepair() const {
  if (!IsHealingOn(*directory.settings())) return false;
  const raft::NodeId self{replica_.options.member_id};
  const VotersView view = View();
  const bool has_source = std::any_of(view.members.begin(), view.members.end(), [&](const MemberView& member) {
    return member.id != self && member.able &&
           reports.Judge(member.id).details.value_or(ReportDetails()).problem.empty();
  });
  return has_source && (HoldsWithout(self) || replica_.driver.configuration().voters.size() == 1) &&
         (!replica_.options.can_be_repaired || replica_.options.can_be_repaired());
}

// ---- what this member knows ----------------------------------------------------------------------------------------

MemberReports::Own Membership::DescribeSelf() {
  RaftDriver& driver = replica_.driver;
  const RaftDriver::Position persisted = driver.persisted();
  return {.report = {.leader = {driver.leader()},
                     .last_term = persisted.term,
                     .last_index = persisted.index,
                     .applied = replica_.applier.applied(),
                     .step = driver.StepMedian(),
                     .has_space = !replica_.log.room_low() && !replica_.log.waits_for_space(),
                     .stopping = replica_.stopping.load(),
                     .details = DescribeDetails()},
          .committed = driver.committed(),
          .cluster_format = replica_.applier.command_format(),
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
                        .problem = events_.problem().substr(0, kProblemBytesMax)};
  details.offer = {.capacity = options.capacity ? options.capacity() : Capacity(),
                   .may_be_spare = options.on_spare != nullptr};
  if (details.free_bytes > 0) details.offer->capacity.disk_bytes = details.free_bytes + details.data_bytes;
  history.Describe(raft::kNobody, details);
  return details;
}

VotersView Membership::View() const {
  const raft::Configuration& configuration = replica_.driver.configuration();
  const std::shared_ptr<const std::vector<api::Member>> members = directory.current();
  const std::shared_ptr<const Settings> settings = directory.settings();
  const std::shared_ptr<const std::vector<api::AlarmMember>> alarms = directory.alarms();
  std::set<raft::NodeId> ids;
  for (const auto* part : {&configuration.voters, &configuration.outgoing_voters, &configuration.learners}) {
    ids.insert(part->begin(), part->end());
  }
  VotersView view{.leader = {replica_.driver.leader()}, .voters_max = storage::kVotersDefault};
  uint64_t voters_max = 0;
  if (absl::SimpleAtoi(Find(*settings, std::string(storage::kVotersSetting)), &voters_max))
    view.voters_max = voters_max;
  for (const raft::NodeId id : ids) {
    const api::Member* const member = FindMember(*members, id.value);
    const MemberReports::Judgement judgement = reports.Judge(id);
    // A connected member that reads only command format 1 sends no reports. Its connection has to do.
    const bool is_old = replica_.seams.transport.CommandFormatOf(id).value_or(kReportsFormat) < kReportsFormat;
    // A member whose data differs should not vote, but its vote still counts while no standby can take it over.
    const bool differs =
        std::binary_search(alarms->begin(), alarms->end(), api::AlarmMember{id.value, api::AlarmType::kCorrupt});
    const ReportDetails details = judgement.details.value_or(ReportDetails());
    view.members.push_back(
        {.id = id,
         .votes = std::find(configuration.voters.begin(), configuration.voters.end(), id) != configuration.voters.end(),
         .started = member != nullptr && member->incarnation != 0,
         .reports = judgement.state != MemberState::kUnreachable,
         .able = judgement.able || is_old,
         .ready = judgement.ready,
         .lost = judgement.lost,
         .slow = judgement.slow,
         .drained = Find(*settings, storage::MemberSetting(storage::kDrainedSettings, id.value)) == "on",
         .differs = differs,
         .zone = ZoneOf(*settings, id.value),
         .step = judgement.step,
         .failing = details.repairs >= kRepairsOfFailingDisk,
         .silent = details.silent,
         .gone = judgement.lost &&
                 judgement.unable_for >= (judgement.state == MemberState::kCatchingUp
                                              ? kCatchUpMax
                                              : Duration(kCopyGoneAfter * replica_.options.election_timeout)),
         .may_be_spare = details.offer.has_value() && details.offer->may_be_spare && RetirementOf(id.value).retires});
    loads.Describe(*settings, view.members.back());
  }
  return view;
}

bool Membership::IsGone(uint64_t id) const {
  const auto is_gone = [this](const auto& judgement) {
    return judgement.lost && judgement.silence >= kGoneAfter * replica_.options.election_timeout;
  };
  return is_gone(reports.Judge({id})) || is_gone(spare_reports.Judge(id));
}

// During a joint change, both the old and the new voters need a majority. The view has the new ones.
int Membership::ToleranceOf(VotersView view) const {
  if (PLANTED(replica_.options.mutants.count_configured_voters)) {
    for (MemberView& member : view.members) member.able = true;
  }
  const int tolerance = FailureTolerance(view);
  const std::vector<raft::NodeId>& outgoing = replica_.driver.configuration().outgoing_voters;
  if (outgoing.empty()) return tolerance;
  for (MemberView& member : view.members) {
    member.votes = std::find(outgoing.begin(), outgoing.end(), member.id) != outgoing.end();
  }
  return std::min(tolerance, FailureTolerance(view));
}

StopPermission::Situation Membership::LookBeforeStop() const {
  const std::vector<raft::NodeId>& voters = replica_.driver.configuration().voters;
  const bool votes = std::find(voters.begin(), voters.end(), raft::NodeId{replica_.options.member_id}) != voters.end();
  return {.healing = IsHealingOn(*directory.settings()),
          .leader = {replica_.driver.leader()},
          .votes = votes && voters.size() > 1,
          .quorum = ToleranceOf(View()) >= 0};
}

bool Membership::HoldsWithout(raft::NodeId id) const {
  VotersView view = View();
  for (MemberView& member : view.members) {
    if (member.id == id) member.able = false;
  }
  return ToleranceOf(std::move(view)) >= 0;
}

Controller::Observation Membership::Observe() const {
  VotersView view = View();
  const int tolerance = ToleranceOf(view);
  return {.view = std::move(view),
          .tolerance = tolerance,
          .judged = reports.settled(),
          .healing = IsHealingOn(*directory.settings()),
          .leads = events_.leads() && !replica_.stopping.load(),
          .settled = changes.Idle(),
          .members = directory.current(),
          .changes = directory.voter_changes()};
}

// ---- the interface for operators -----------------------------------------------------------------------------------

void Membership::ReadStatus(absl::AnyInvocable<void(ClusterStatus)> done) {
  replica_.seams.raft_loop.Post([this, done = std::move(done)]() mutable { done(MakeStatus()); });
}

void Membership::ChangeSetting(api::SettingRequest setting, absl::AnyInvocable<void(absl::Status)> done) {
  if (const absl::Status valid = storage::CheckSetting(setting); !valid.ok()) return done(valid);
  replica_.seams.raft_loop.Post([this, setting = std::move(setting), done = std::move(done)]() mutable {
    if (replica_.stopping.load()) return done(api::ErrStopped());
    own_settings.Change(std::move(setting), std::move(done));
  });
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

ClusterStatus Membership::MakeStatus() {
  const VotersView view = View();
  const int tolerance = ToleranceOf(view);
  Controller::Plan plan = controller.MakePlan();
  ClusterStatus status{.cluster_id = replica_.options.cluster_id,
                       .member_id = replica_.options.member_id,
                       .leader = view.leader.value,
                       .quorum = view.leader != raft::kNobody && tolerance >= 0,
                       .continued_by = left_behind.continued_by().value,
                       .failure_tolerance = static_cast<size_t>(std::max(0, tolerance)),
                       .healing = IsHealingOn(*directory.settings()),
                       .voters_max = view.voters_max,
                       .next_why = std::move(plan.why),
                       .next_blocked_by = std::move(plan.blocked_by),
                       .changes = *directory.voter_changes(),
                       .alarms = *directory.alarms()};
  for (const raft::NodeId id : plan.voters) status.next_voters.push_back(id.value);
  for (const auto& [name, survives] : FindSurvivableZones(view)) {
    status.zones.push_back({.name = name, .survives = survives});
  }
  for (const MemberView& member : view.members) status.members.push_back(StatusOf(view, member));
  std::sort(status.members.begin(), status.members.end(), [](const MemberStatus& one, const MemberStatus& other) {
    return std::tie(one.name, one.id) < std::tie(other.name, other.id);
  });
  AddRepairs(view, status);
  AddSpares(view, status);
  status.other_histories = other_histories.Seen();
  status.is_told_by_spare = left_behind.is_told_by_spare();
  status.is_held_back = history.is_held_back();
  status.lacks_writes = status.lacks_writes || history.is_overtaken();
  AddBackups(*directory.settings(), status);
  return status;
}

void Membership::AddRepairs(const VotersView& view, ClusterStatus& status) const {
  const std::shared_ptr<const Settings> settings = directory.settings();
  status.alarms_end = status.healing && settings->contains(storage::kAutomaticAlarmRecord);
  status.quota_bytes = directory.quota_bytes();
  status.incidents = storage::IncidentsIn(*settings);
  for (const storage::RetiredMember& member : storage::RetiredIn(*settings))
    status.retired.push_back({member.id, member.name});
  if (const auto link = FindMissingLink(view); link.has_value() && status.failure_tolerance > 0) {
    status.missing_link = {link->first.value, link->second.value};
    status.failure_tolerance = 0;
  }
  status.lacks_writes = status.leader == 0 && history.active();
  const uint8_t newest = replica_.options.command_format_max;
  for (const MemberStatus& member : status.members) {
    const bool can_lead = member.role == MemberRole::kVoter && member.state != MemberState::kUnreachable;
    if (can_lead && member.log >= history.newest_applied()) status.lacks_writes = false;
    if (replica_.applier.command_format() < newest && member.id != status.member_id &&
        replica_.seams.transport.CommandFormatOf({member.id}).value_or(0) < newest) {
      status.format_held_by.push_back(member.id);
    }
  }
}

MemberStatus Membership::StatusOf(const VotersView& view, const MemberView& member) const {
  const std::shared_ptr<const std::vector<api::Member>> members = directory.current();
  const api::Member* const row = FindMember(*members, member.id.value);
  const MemberReports::Judgement judgement = reports.Judge(member.id);
  const ReportDetails details = judgement.details.value_or(ReportDetails());
  const bool never_ran = row != nullptr && !HasStarted(*row);
  return {.id = member.id.value,
          .name = row == nullptr ? "" : row->name,
          .zone = member.zone,
          .peer_urls = row == nullptr ? std::vector<std::string>() : row->peer_urls,
          .role = member.votes ? MemberRole::kVoter : MemberRole::kStandby,
          .state = never_ran && !member.reports ? MemberState::kNotStarted : judgement.state,
          .lost = member.lost,
          .slow = member.slow,
          .drained = member.drained,
          .stoppable = IsStoppable(view, member.id),
          .silence = std::chrono::duration_cast<std::chrono::milliseconds>(judgement.silence),
          .behind = judgement.behind,
          .log = judgement.log,
          .step = member.step,
          .why_not = member.votes ? "" : std::string(Text(FindWhyNot(view, member.id))),
          .version = details.version,
          .data_bytes = details.data_bytes,
          .free_bytes = details.free_bytes,
          .repairs = details.repairs,
          .outdated = details.outdated && member.reports,
          .problem = member.reports ? details.problem : judgement.waits_for,
          .capacity = loads.CapacityOf(member.id.value),
          .busy = member.busy,
          .strained = member.strained,
          .has_room = member.has_room};
}

}  // namespace regent::server
