#include "server/healing/controller/status_reader.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "raft/quorum.h"
#include "server/base/kubernetes/event_guard.h"
#include "server/core/membership/find_member.h"
#include "server/core/replica/upgrade_rules.h"
#include "server/healing/placement/availability.h"
#include "server/healing/placement/choose.h"
#include "server/healing/placement/pair.h"
#include "storage/cluster/move_rows.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

std::string WhyNoVote(const VotersView& view, const MemberView& member) {
  if (!member.started && member.reports) return "it has just joined, and is still catching up";
  const bool waits_for_pact = member.ready && view.pact == Pact::kNone && ChoosePair(view).has_value();
  return std::string(waits_for_pact ? "two members vote only while both can use the witness, and are equally fit"
                                    : Text(FindWhyNot(view, member.id)));
}

// A follower takes a member behind its own broken link for lost. The leader does not, so it has no plan to replace that member.
bool SeemsLostBehindOwnLink(const VotersView& view, raft::NodeId self, const MemberView& member) {
  return view.leader != self && member.lost && view.broken_links.contains(std::minmax(self, member.id));
}

MemberState StateOfSpare(const SpareReports::Judgement& judgement) {
  if (!judgement.responds) return MemberState::kUnreachable;
  return judgement.ready ? MemberState::kReady : MemberState::kSettling;
}

void AddBackups(const storage::ClusterSettings& settings, ClusterStatus& status) {
  status.expects_backups = settings.expects_backups.value_or(false);
  for (auto* nodes : {&status.members, &status.spares}) {
    for (MemberStatus& node : *nodes) node.has_backup_dir = settings.Of(node.id).has_backup_dir;
  }
}

// The receiver knows best. Of several members that have answered a request for a repair, only one delivers.
void AddCopies(const MemberReports& reports, ClusterStatus& status) {
  for (const MemberStatus& reporter : status.members) {
    const MemberReports::Judgement judgement = reports.Judge({reporter.id});
    if (judgement.state == MemberState::kUnreachable || !judgement.details.has_value()) continue;
    for (const CopyProgress& copy : judgement.details->copies) {
      const auto receiver = std::ranges::find(status.members, copy.to, &MemberStatus::id);
      if (receiver == status.members.end()) continue;
      // A sender keeps a transfer for some seconds after the receiver has failed or was repaired by another member.
      if (copy.is_repair != (reports.Judge({copy.to}).state == MemberState::kUnreachable)) continue;
      if (!receiver->copy.has_value() || reporter.id == copy.to ||
          (copy.is_repair && copy.bytes > receiver->copy->bytes))
        receiver->copy = copy;
    }
  }
}

EventGuardStatus ReadEventGuard(const Replica& replica, const storage::ClusterSettings& settings, int64_t quota_bytes) {
  const bool on = IsEventGuardOn(settings);
  return {.on = on,
          .refuses = on && IsTooFullForEvents(replica.applier.logical_bytes(), quota_bytes),
          .refused = replica.seams.metrics.regent_events_refused_total.value()};
}

// If all links of a member break, no third one can show that it runs. That it accepts connections does.
std::set<MemberLink> ShownLinks(const OwnProgress& progress, const MemberReports& reports,
                                const ClusterStatus& status) {
  std::set<MemberLink> links = progress.broken_links();
  for (const MemberStatus& member : status.members) {
    const MemberReports::Judgement judgement = reports.Judge({member.id});
    if (judgement.keeps_breaking && !judgement.able)
      links.insert(std::minmax({raft::NodeId{status.member_id}, {member.id}}));
  }
  return links;
}

WitnessStatus ReadWitness(const storage::WitnessRecord& record, const MemberReports& reports,
                          const ClusterStatus& status) {
  WitnessStatus witness{.to = record.to, .problems = {}, .is_passed_over = status.lacks_writes};
  for (const MemberStatus& member : status.members) {
    const std::optional<ReportWitness> report = reports.Judge({member.id}).witness();
    if (!report.has_value() || report->id != record.id || member.state == MemberState::kUnreachable) continue;
    if (!report->problem.empty()) witness.problems[member.id] = report->problem;
    if (report->holds_up_clients) witness.held_up_by = member.id;
    witness.is_passed_over |= member.id == status.member_id && report->has_lost;
  }
  return witness;
}

std::optional<UpgradeStatus> ReadUpgrade(const ClusterView& cluster, const NodeOptions& options,
                                         bool are_all_upgraded) {
  using enum storage::UpgradeChoice::Kind;
  const storage::UpgradeChoice& choice = cluster.upgrade.choice;
  const uint8_t newest = options.command_format_max;
  if (cluster.format.number >= newest) return std::nullopt;
  if (cluster.format.number <= storage::kNewStoreFormatMax && choice.kind != kHold) return std::nullopt;
  UpgradeStatus upgrade{.from_version = cluster.format.version,
                        .from_format = cluster.format.number,
                        .to_version = options.version,
                        .to_format = newest,
                        .choice = choice.AppliedTo(newest)};
  if (are_all_upgraded && upgrade.choice != kHold) {
    const Duration left = PeriodLeft(cluster.upgrade, newest, options.rollback_period);
    upgrade.ends = options.UnixSeconds() + std::chrono::floor<std::chrono::seconds>(left).count();
  }
  return upgrade;
}

}  // namespace

ClusterStatus StatusReader::Read() const {
  const std::shared_ptr<const ClusterView> cluster = parts_.directory.view();
  const VotersView view = parts_.views.Voters(*cluster);
  const int tolerance = parts_.views.ShownTolerance(view);
  Controller::Plan plan = parts_.controller.MakePlan();
  for (const MemberView& member : view.members) {
    if (member.votes && SeemsLostBehindOwnLink(view, {parts_.replica.options.member_id}, member)) plan = {};
  }
  ClusterStatus status{.cluster_id = parts_.replica.options.cluster_id,
                       .member_id = parts_.replica.options.member_id,
                       .leader = view.leader.value,
                       .quorum = view.leader != raft::kNobody && tolerance >= 0,
                       .continued_by = parts_.left_behind.continued_by().value,
                       .failure_tolerance = static_cast<size_t>(std::max(0, tolerance)),
                       .healing = cluster->healing,
                       .voters_max = view.voters_max,
                       .next_why = std::move(plan.why),
                       .next_blocked_by = std::move(plan.blocked_by),
                       .changes = cluster->voter_changes,
                       .alarms = cluster->alarms};
  for (const raft::NodeId id : plan.voters) status.next_voters.push_back(id.value);
  for (const auto& [name, survives] : FindSurvivableZones(view)) {
    status.zones.push_back({.name = name, .survives = survives});
  }
  for (const MemberView& member : view.members) status.members.push_back(StatusOf(*cluster, view, member));
  std::sort(status.members.begin(), status.members.end(), [](const MemberStatus& one, const MemberStatus& other) {
    return std::tie(one.name, one.id) < std::tie(other.name, other.id);
  });
  AddRepairs(*cluster, view, status);
  AddSpares(*cluster, view, status);
  status.lacks_data = parts_.directory.standing() == Directory::Standing::kBeforeAdmission &&
                      !raft::IsVoter(parts_.replica.driver.configuration(), {status.member_id});
  status.was_removed = cluster->WasRemoved(status.member_id) && !cluster->IsSpare(status.member_id) &&
                       !cluster->IsRetired(status.member_id);
  status.other_histories = parts_.other_histories.Seen();
  if (status.lacks_data)
    std::erase_if(status.other_histories,
                  [](const OtherHistory& other) { return other.kind == OtherHistory::Kind::kLater; });
  status.is_told_by_spare = parts_.left_behind.is_told_by_spare();
  status.is_held_back = parts_.history.is_held_back() && !status.lacks_data;
  status.lacks_writes = status.lacks_writes || parts_.history.is_overtaken();
  AddBackups(cluster->settings, status);
  AddCopies(parts_.reports, status);
  if (cluster->witness.has_value()) {
    status.witness = ReadWitness(*cluster->witness, parts_.reports, status);
    status.witness->knows_more = status.lacks_writes && parts_.history.lacks_checked_in();
  }
  status.name = cluster->settings.name;
  status.timelines = cluster->settings.timelines;
  status.expects_archive = cluster->settings.expects_archive;
  status.expected_witness = cluster->settings.expected_witness;
  status.has_unconfirmed_file = cluster->settings.cluster_file.is_unconfirmed;
  status.upgrade = ReadUpgrade(*cluster, parts_.replica.options, status.format_held_by.empty());
  status.has_pact = view.pact != Pact::kNone;
  status.event_guard = ReadEventGuard(parts_.replica, cluster->settings, status.quota_bytes);
  if (const auto record = parts_.replica.seams.state_machine.move_record())
    status.event_guard.refuses &= record->state.TakesWrites();  // forwarded events pass
  return status;
}

MemberStatus StatusReader::StatusOf(const ClusterView& cluster, const VotersView& view,
                                    const MemberView& member) const {
  const api::Member* const stored = FindMember(cluster.members, member.id.value);
  const std::vector<api::Member> told = stored == nullptr ? parts_.directory.ForJoiners() : std::vector<api::Member>();
  const api::Member* const row = stored != nullptr ? stored : FindMember(told, member.id.value);
  const MemberReports::Judgement judgement = parts_.reports.Judge(member.id);
  const ReportDetails details = judgement.details.value_or(ReportDetails());
  const bool never_ran = stored != nullptr && !HasStarted(*stored) && !judgement.details.has_value();
  return {.id = member.id.value,
          .name = row == nullptr ? "" : row->name,
          .zone = member.zone,
          .peer_urls = row == nullptr ? std::vector<std::string>() : row->peer_urls,
          .role = member.votes ? MemberRole::kVoter : MemberRole::kStandby,
          .state = never_ran && !member.reports ? MemberState::kNotStarted : judgement.state,
          .lost = member.lost,
          .slow = member.slow,
          .drained = member.drained,
          .stoppable = IsStoppable(view, member.id) || EitherMayFail(view),
          .silence = std::chrono::ceil<std::chrono::milliseconds>(judgement.silence + parts_.reports.SinceTick()),
          .behind = judgement.behind,
          .log = judgement.log,
          .step = member.step,
          .why_not = member.votes ? "" : WhyNoVote(view, member),
          .version = details.version,
          .data_bytes = details.data_bytes,
          .free_bytes = details.free_bytes,
          .repairs = details.repairs,
          .outdated = details.outdated && member.reports,
          .problem = member.reports ? details.problem : judgement.waits_for,
          .capacity = parts_.loads.CapacityOf(member.id.value),
          .busy = member.busy,
          .strained = member.strained,
          .has_room = member.has_room,
          .ailment = judgement.ailment,
          .lacks_inodes = member.id.value == parts_.replica.options.member_id && parts_.replica.log.lacks_inodes()};
}

void StatusReader::AddRepairs(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const {
  status.alarms_end = status.healing && cluster.has_automatic_alarm;
  status.quota_bytes = parts_.directory.quota_bytes();
  status.incidents = cluster.incidents;
  for (const storage::NodeRecord& member : cluster.retired) status.retired.push_back({member.id, member.name});
  if (const auto link = FindMissingLink(view)) status.missing_link = {link->first.value, link->second.value};
  for (const auto& [one, other] : ShownLinks(parts_.progress, parts_.reports, status))
    status.broken_links.push_back({one.value, other.value});
  status.lacks_writes = status.leader == 0 && parts_.history.active();
  const uint8_t newest = parts_.replica.options.command_format_max;
  for (const MemberStatus& member : status.members) {
    const bool can_lead = member.role == MemberRole::kVoter && member.state != MemberState::kUnreachable;
    if (can_lead && member.log >= parts_.history.newest_applied()) status.lacks_writes = false;
    if (parts_.replica.applier.command_format() < newest && member.id != status.member_id &&
        parts_.replica.seams.transport.CommandFormatOf({member.id}).value_or(0) < newest) {
      status.format_held_by.push_back(member.id);
    }
  }
}

void StatusReader::AddSpares(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const {
  const PlacementView placement = parts_.views.Placement(cluster, view);
  CopyController::Plan plan = parts_.copy_controller.MakePlan(placement);
  for (const MemberView& member : view.members) {
    if (SeemsLostBehindOwnLink(view, {status.member_id}, member)) plan = {};
  }
  status.standbys_max = cluster.settings.standbys;
  status.disk_bytes_needed = DiskBytesNeeded(parts_.replica.log.store_bytes());
  status.next_copy_why = std::move(plan.why);
  status.next_copy_blocked_by = std::move(plan.blocked_by);
  const std::vector<std::string_view> reasons = WhyNoCopies(placement, plan.choice);
  for (size_t i = 0; i < placement.spares.size(); ++i) {
    const MemberView& seen = placement.spares[i];
    const storage::NodeRecord& spare = cluster.spares[i];
    const SpareReports::Judgement& judgement = parts_.spare_reports.Judge(spare.id);
    const Capacity capacity = parts_.loads.CapacityOf(spare.id);
    const uint8_t readable = parts_.spare_reports.Readable(spare.id);
    const bool is_too_old = judgement.responds && readable < parts_.replica.applier.command_format();
    if (judgement.responds && readable < parts_.replica.options.command_format_max)
      status.format_held_by.push_back(spare.id);
    status.spares.push_back(
        {.id = spare.id,
         .name = spare.name,
         .zone = seen.zone,
         .peer_urls = judgement.report.peer_urls,
         .role = MemberRole::kSpare,
         .state = StateOfSpare(judgement),
         .lost = seen.lost,
         .drained = seen.drained,
         .stoppable = true,
         .silence = std::chrono::duration_cast<std::chrono::milliseconds>(judgement.silence),
         .why_not = std::string(is_too_old ? "it needs an upgrade" : reasons[i]),
         .version = judgement.report.version,
         .free_bytes = capacity.disk_bytes,
         .problem = judgement.has_twin ? "a copy of this machine runs, too: run regent join there" : "",
         .capacity = capacity,
         .busy = seen.busy,
         .strained = seen.strained,
         .has_room = seen.has_room});
  }
  std::ranges::sort(status.spares, {}, [](const MemberStatus& one) { return std::tie(one.name, one.id); });
}

}  // namespace regent::server
