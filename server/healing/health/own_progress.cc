#include "server/healing/health/own_progress.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/core/replica/lead_offers.h"

namespace regent::server {
namespace {

constexpr Duration kSoundAfter = std::chrono::seconds(30);
constexpr int kHandOverAgain = 5;  // E
constexpr Duration kReportedByAll = std::chrono::milliseconds(1500);
constexpr Duration kBrokenLately = std::chrono::minutes(10);
constexpr Duration kBetweenOffers = std::chrono::minutes(1);
constexpr Duration kTriangleBackOffMin = std::chrono::seconds(10);
constexpr Duration kDisconnectedLately = std::chrono::seconds(3);  // in addition to 3 E

}  // namespace

OwnProgress::OwnProgress(Replica& replica, const MemberReports& reports)
    : replica_(replica), reports_(reports), started_(replica.seams.raft_loop.Now()), ticked_at_(started_) {}

void OwnProgress::Tick(bool is_healing) {
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  ticked_at_.store(now);
  store_.Tick(is_slow_now());
  WatchLinks(now);
  ailment_.store(Diagnose(Gather(), now));
  if (is_slow_now()) {
    if (!std::exchange(slow_at_, now).has_value()) Announce();
  } else if (slow_at_.has_value() && now - *slow_at_ >= kSoundAfter &&
             reports_.Judge({replica_.options.member_id}).able) {
    slow_at_.reset();
    Announce();
  }
  HandOver(now, is_healing);
  if (is_healing) Offer(now);
}

Ailment OwnProgress::ailment() const {
  const Duration silence = replica_.seams.raft_loop.Now() - ticked_at_.load();
  return silence > kSilentAfter * replica_.options.election_timeout ? Ailment::kStalled : ailment_.load();
}

ReportProgress OwnProgress::Describe() const {
  using std::chrono::microseconds;
  return {.ailment = ailment_.load(),
          .store_wait = std::chrono::ceil<microseconds>(store_.Reported()),
          .uptime = std::chrono::floor<std::chrono::seconds>(replica_.seams.raft_loop.Now() - started_),
          .leases_max =
              replica_.options.client_memory->kind_bytes_max() / ClientMemory::BytesOf(ClientMemory::Kind::kLeases)};
}

// The members notice a failed machine at different times, so for a moment it looks like a broken link.
void OwnProgress::WatchLinks(MonotonicTime now) {
  const std::set<MemberLink> broken = FindBrokenLinks(reports_.Hearings());
  const raft::NodeId self{replica_.options.member_id}, leader{replica_.driver.leader()};
  for (const MemberLink& link : broken) breakages_.try_emplace(link);
  const BrokenLinks before = std::exchange(links_, {});
  for (auto& [link, breakage] : breakages_) {
    breakage.since = broken.contains(link) ? std::optional(breakage.since.value_or(now)) : std::nullopt;
    if (now - breakage.since.value_or(now) >= kSilentAfter * replica_.options.election_timeout) {
      LOG_IF(WARNING, !before.now.contains(link))
          << "a link between two members is down or keeps breaking: check firewalls, and that large packets pass (MTU)"
          << Field("member-id", Hexadecimal(link.first.value))
          << Field("other-member-id", Hexadecimal(link.second.value));
      links_.now.insert(link);
      breakage.counted_at = now;
    }
    if (breakage.counted_at.has_value() && now - *breakage.counted_at < kBrokenLately) links_.lately.insert(link);
  }
  const auto to_leader = breakages_.find(std::minmax(self, leader));
  has_broken_link_to_leader_.store(to_leader != breakages_.end() &&
                                   now - to_leader->second.since.value_or(now) >= kReportedByAll);
  const auto is_member = [this](raft::NodeId id) { return raft::IsMember(replica_.driver.configuration(), id); };
  std::erase_if(breakages_, [&](const auto& one) {
    const MemberLink& link = one.first;
    return !broken.contains(link) && !(links_.lately.contains(link) && is_member(link.first) && is_member(link.second));
  });
}

ProgressFacts OwnProgress::Gather() const {
  const RaftDriver& driver = replica_.driver;
  const NodeMutants& mutants = replica_.options.mutants;
  ProgressFacts facts{.self = {replica_.options.member_id},
                      .leader = {driver.leader()},
                      .configuration = driver.configuration(),
                      .election_timeout = replica_.options.election_timeout,
                      .log = {driver.StepAge(), driver.step_times().slow_series()},
                      .store = PLANTED(mutants.ignores_store_waits) ? ProgressFacts::Waits() : store_.waits(),
                      .pauses = store_.pauses(),
                      .lacks_committed = driver.committed().index > driver.persisted().index,
                      .links = links_};
  if (!replica_.ready.load()) return facts;  // a member that catches up after its start has more work than the others
  for (const auto* voters : {&facts.configuration.voters, &facts.configuration.outgoing_voters}) {
    for (const raft::NodeId id : *voters) {
      const MemberReports::Judgement other = reports_.Judge(id);
      if (!other.able || id == facts.self) continue;
      facts.others[id] = {.log = other.step, .store = other.progress().store_wait, .age = other.silence};
    }
  }
  return facts;
}

void OwnProgress::Announce() const {
  LOG_IF(WARNING, holds_up_clients()) << "this member's disk is much slower than those of the others";
  LOG_IF(INFO, !holds_up_clients()) << "this member's disk keeps up with those of the others again";
  replica_.seams.metrics.regent_slow_disk.Set(holds_up_clients() ? 1 : 0);
  if (replica_.options.on_slow_disk) replica_.options.on_slow_disk(holds_up_clients());
}

void OwnProgress::HandOver(MonotonicTime now, bool is_healing) {
  const NodeOptions& options = replica_.options;
  if (replica_.driver.role() != raft::Role::kLeader || now < hand_over_at_ || replica_.stopping.load()) return;
  if (is_slow_now() && !PLANTED(options.mutants.lead_with_stalled_disk)) {
    hand_over_at_ = now + kHandOverAgain * options.election_timeout;
    LOG(WARNING) << "this leader hands over because of its slow disk";
    return replica_.HandOver([] {});
  }
  if (!is_healing || links_.now.empty() || PLANTED(options.mutants.leads_with_broken_link)) return;
  std::vector<raft::NodeId> fit = replica_.driver.configuration().voters;
  std::erase_if(fit, [this](raft::NodeId id) { return replica_.FitnessOf(id) != Fitness::kFit; });
  const raft::NodeId self{options.member_id};
  const auto has_triangle = std::bind_front(&OwnProgress::HasTriangle, this);
  if (has_triangle(self)) std::erase_if(fit, std::not_fn(has_triangle));
  raft::NodeId successor = FindBetterConnected(links_, self, fit);
  const auto better = std::ranges::find_if(fit, has_triangle);
  if (successor == raft::kNobody && !has_triangle(self) && better != fit.end() && now >= triangles_count_at_) {
    successor = *better;
    if (now - triangles_count_at_ >= kBrokenLately) triangle_back_off_ = {};
    triangle_back_off_ = std::clamp(2 * triangle_back_off_, kTriangleBackOffMin, kBrokenLately);
    triangles_count_at_ = now + triangle_back_off_;
  }
  if (successor != raft::kNobody) HandOverForLink(successor);
}

// False of all members unless there are three voters, so that it then prefers none.
bool OwnProgress::HasTriangle(raft::NodeId leader) const {
  const raft::Configuration& configuration = replica_.driver.configuration();
  return configuration.voters.size() == 3 && !PLANTED(replica_.options.mutants.leads_without_triangle) &&
         IsInTriangle(links_.now, reports_.Hearings(), configuration, leader);
}

void OwnProgress::HandOverForLink(raft::NodeId successor) {
  hand_over_at_ = replica_.seams.raft_loop.Now() + kHandOverAgain * replica_.options.election_timeout;
  LOG(WARNING) << "this leader hands over because its link to another member is broken";
  replica_.HandOverTo(successor, [] {});
}

// A voter that has just started, or has just returned from a partition, also has no leader for a moment.
void OwnProgress::Offer(MonotonicTime now) {
  const NodeOptions& options = replica_.options;
  if (!reports_.settled() || now < offers_count_at_ || PLANTED(options.mutants.offers_no_lead)) return;
  const Duration a_while = kSilentAfter * options.election_timeout;
  const auto has_lost_leader = [&](raft::NodeId id) {
    const MemberReports::Judgement voter = reports_.Judge(id);
    return voter.leader == raft::kNobody && voter.silence < a_while / 2 && voter.progress().uptime > a_while &&
           now - replica_.seams.transport.ConnectedSince(id).value_or(now) > a_while &&
           !links_.lately.contains(std::minmax(id, raft::NodeId{options.member_id}));
  };
  if (std::ranges::any_of(replica_.driver.configuration().voters, has_lost_leader)) LeadOffers(replica_).Offer();
}

void OwnProgress::OnOffer(raft::NodeId from) {
  const NodeOptions& options = replica_.options;
  const MonotonicTime now = replica_.seams.raft_loop.Now();
  if (replica_.driver.role() != raft::Role::kLeader || now < std::max(hand_over_at_, offers_count_at_) ||
      replica_.stopping.load() || PLANTED(options.mutants.leads_with_broken_link))
    return;
  const auto is_disconnected = [&](raft::NodeId id) {
    return id.value != options.member_id && !replica_.seams.transport.ConnectedSince(id).has_value() &&
           reports_.Judge(id).silence < kDisconnectedLately + kSilentAfter * options.election_timeout;
  };
  if (replica_.FitnessOf(from) != Fitness::kFit ||
      std::ranges::none_of(replica_.driver.configuration().voters, is_disconnected))
    return;
  if (HasTriangle({options.member_id}) && !HasTriangle(from)) return;
  offers_count_at_ = now + kBetweenOffers;
  HandOverForLink(from);
}

}  // namespace regent::server
