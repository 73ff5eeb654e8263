#include "server/healing/controller/member_views.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "raft/planted_bug.h"
#include "server/core/membership/find_member.h"
#include "server/healing/placement/availability.h"
#include "server/healing/placement/pair.h"
#include "server/transport/messages/join_limits.h"

namespace regent::server {
namespace {

constexpr int kGoneAfter = 10;  // E of silence; then another machine may take over the name of a lost member
// Then a spare takes over the copy of a lost member. One that still catches up has longer.
constexpr int kCopyGoneAfter = 30;  // E without being able
constexpr Duration kCatchUpMax = std::chrono::hours(1);

size_t CopiesWanted(const storage::ClusterSettings& settings) {
  return std::min(kMembersMax, settings.voters + settings.standbys.value_or(kMembersMax));
}

Pact EvaluatePact(const RaftDriver& driver, const ClusterView& cluster, const VotersView& view) {
  const raft::Configuration& configuration = driver.configuration();
  if (configuration.pact == 0) return Pact::kNone;
  if (configuration.joint() || driver.configuration_index() > driver.committed().index) return Pact::kChanging;
  if (driver.has_won()) return Pact::kWon;
  const bool has_bid = std::ranges::any_of(view.members, &MemberView::has_bid);
  return has_bid || !view.has_witness || !cluster.witness->Decides(configuration.pact) ? Pact::kSpent : Pact::kSound;
}

}  // namespace

VotersView MemberViews::Voters(const ClusterView& cluster) const {
  const raft::Configuration& configuration = parts_.replica.driver.configuration();
  std::set<raft::NodeId> ids;
  for (const auto* part : {&configuration.voters, &configuration.outgoing_voters, &configuration.learners}) {
    ids.insert(part->begin(), part->end());
  }
  VotersView view{.leader = {parts_.replica.driver.leader()},
                  .voters_max = cluster.settings.voters,
                  .has_witness = cluster.witness.has_value() && cluster.healing};
  const RaftDriver& driver = parts_.replica.driver;
  for (const raft::NodeId id : ids) {
    const api::Member* const member = FindMember(cluster.members, id.value);
    const MemberReports::Judgement judgement = parts_.reports.Judge(id);
    // A member whose data differs should not vote, but its vote still counts while no standby can take it over.
    const bool differs = std::binary_search(cluster.alarms.begin(), cluster.alarms.end(),
                                            api::AlarmMember{id.value, api::AlarmType::kCorrupt});
    const ReportDetails details = judgement.details.value_or(ReportDetails());
    const ReportWitness witness = details.witness.value_or(ReportWitness());
    const bool shares_witness = view.has_witness && witness.id == cluster.witness->id;
    const storage::NodeSettings settings = cluster.settings.Of(id.value);
    view.members.push_back(
        {.id = id,
         .votes = std::find(configuration.voters.begin(), configuration.voters.end(), id) != configuration.voters.end(),
         .started = member != nullptr && member->incarnation != 0,
         .reports = judgement.state != MemberState::kUnreachable,
         .able = judgement.able,
         .ready = judgement.ready,
         .lost = judgement.lost,
         .slow = judgement.slow,
         .drained = settings.drained,
         .differs = differs,
         .zone = settings.zone(),
         .step = judgement.step,
         .failing = details.repairs >= kRepairsOfFailingDisk,
         .silent = details.silent,
         .gone = judgement.lost &&
                 judgement.unable_for >= (judgement.state == MemberState::kCatchingUp
                                              ? kCatchUpMax
                                              : Duration(kCopyGoneAfter * parts_.replica.options.election_timeout)),
         .may_be_spare = details.may_be_spare && RetirementOf(cluster, id.value).retires,
         .is_overloaded = judgement.ailment == Ailment::kOverloaded,
         .is_leaving = witness.is_leaving,
         .silence = std::chrono::ceil<std::chrono::microseconds>(judgement.silence),
         .is_damaged = !details.problem.empty(),
         .knows_voters = judgement.log >= raft::LogEnd{{driver.term()}, driver.configuration_index()},
         .has_slower_disk = judgement.slower,
         .holds_up_clients = witness.holds_up_clients,
         .has_bid = configuration.pact != 0 && witness.spent_pact == configuration.pact,
         .partners = shares_witness ? witness.partners : std::vector<raft::NodeId>()});
    parts_.loads.Describe(cluster.settings, view.members.back());
  }
  view.broken_links = parts_.progress.broken_links();
  view.pact = EvaluatePact(driver, cluster, view);
  return view;
}

PlacementView MemberViews::Placement(const ClusterView& cluster, VotersView voters) const {
  PlacementView view{.voters = std::move(voters), .copies_wanted = CopiesWanted(cluster.settings)};
  for (const storage::NodeRecord& spare : cluster.spares) {
    const SpareReports::Judgement& judgement = parts_.spare_reports.Judge(spare.id);
    const storage::NodeSettings settings = cluster.settings.Of(spare.id);
    const bool is_too_old = judgement.report.command_format < parts_.replica.applier.command_format();
    view.spares.push_back({.id = {spare.id},
                           .able = judgement.responds && !is_too_old,
                           .ready = judgement.ready && !is_too_old,
                           .lost = judgement.lost,
                           .drained = settings.drained,
                           .zone = settings.zone()});
    parts_.loads.Describe(cluster.settings, view.spares.back());
  }
  return view;
}

// During a joint change, both the old and the new voters need a majority. The view has the new ones.
int MemberViews::ToleranceOf(VotersView view) const {
  if (PLANTED(parts_.replica.options.mutants.count_configured_voters)) {
    for (MemberView& member : view.members) member.able = true;
  }
  const int tolerance = FailureTolerance(view);
  const std::vector<raft::NodeId>& outgoing = parts_.replica.driver.configuration().outgoing_voters;
  if (outgoing.empty()) return tolerance;
  for (MemberView& member : view.members) {
    member.votes = std::find(outgoing.begin(), outgoing.end(), member.id) != outgoing.end();
  }
  return std::min(tolerance, FailureTolerance(view));
}

int MemberViews::ShownTolerance(VotersView view) const {
  if (EitherMayFail(view)) return 1;
  const int tolerance = ToleranceOf(view);
  if (tolerance < 0) {
    for (MemberView& member : view.members) member.able |= parts_.reports.Judge(member.id).lacks_only_space;
    return std::min(0, ToleranceOf(std::move(view)));
  }
  if (tolerance == 0 || PLANTED(parts_.replica.options.mutants.counts_overloaded)) return tolerance;
  for (MemberView& member : view.members) member.able = member.able && !member.is_overloaded;
  return FindMissingLink(view).has_value() ? 0 : std::max(0, ToleranceOf(std::move(view)));
}

bool MemberViews::HoldsWithout(VotersView view, raft::NodeId id, std::optional<MonotonicTime> since) const {
  for (MemberView& member : view.members) {
    if (member.id == id || (since.has_value() && !parts_.reports.HasAnswered(member.id, *since))) member.able = false;
  }
  return IsStoppable(view, id) && ToleranceOf(std::move(view)) >= 0;
}

bool MemberViews::IsGone(uint64_t id) const {
  const auto is_gone = [this](const auto& judgement) {
    return judgement.lost && judgement.silence >= kGoneAfter * parts_.replica.options.election_timeout;
  };
  return is_gone(parts_.reports.Judge({id})) || is_gone(parts_.spare_reports.Judge(id));
}

bool MemberViews::HasEnoughCopies(const ClusterView& cluster) const {
  return cluster.healing && !LacksCopy({.voters = Voters(cluster), .copies_wanted = CopiesWanted(cluster.settings)});
}

std::optional<api::MemberRemoveRequest> MemberViews::MakeRoom(const ClusterView& cluster) const {
  if (!cluster.healing) return std::nullopt;
  raft::NodeId longest;
  for (const raft::NodeId id : parts_.replica.driver.configuration().learners) {
    if (IsGone(id.value) && parts_.reports.Judge(id).silence > parts_.reports.Judge(longest).silence) longest = id;
  }
  if (longest != raft::kNobody) return RetirementOf(cluster, longest.value);
  if (cluster.spares.empty() || cluster.spares.size() + cluster.members.size() < kNodesMax) return std::nullopt;
  const uint64_t spare = std::ranges::max_element(cluster.spares, {}, [this](const storage::NodeRecord& one) {
                           return parts_.spare_reports.Judge(one.id).silence;
                         })->id;
  return IsGone(spare) ? std::optional(api::MemberRemoveRequest{.id = spare, .retires = true}) : std::nullopt;
}

// A machine that is a member under another ID needs no admission.
api::MemberRemoveRequest MemberViews::RetirementOf(const ClusterView& cluster, uint64_t id) const {
  const api::Member* const member = FindMember(cluster.members, id);
  const bool has_own_key = member != nullptr && !member->key.empty() &&
                           std::count_if(cluster.members.begin(), cluster.members.end(),
                                         [member](const api::Member& one) { return one.key == member->key; }) == 1;
  return {.id = id, .retires = has_own_key};
}

}  // namespace regent::server
