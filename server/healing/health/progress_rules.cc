#include "server/healing/health/progress_rules.h"

#include <algorithm>

#include "absl/functional/function_ref.h"
#include "raft/quorum.h"
#include "server/healing/health/member_health.h"

namespace regent::server {
namespace {

constexpr Duration kHungAfter = std::chrono::seconds(1);
constexpr Duration kSeriesMin = std::chrono::seconds(3);  // so that the others have reported their own slow work
constexpr int kSeriesStepsMin = 3;
constexpr Duration kSeriesCounts = std::chrono::seconds(1);  // after its last step
constexpr int kSlowerThanOthers = 4;

using OthersReport = ProgressFacts::Report;

// In a pact, the partner could go on alone.
bool HoldsForQuorum(const ProgressFacts& facts, absl::FunctionRef<bool(const OthersReport&)> holds) {
  return raft::ReachedByQuorum(
             facts.configuration,
             [&](raft::NodeId id) -> uint64_t {
               const auto other = facts.others.find(id);
               return other != facts.others.end() && holds(other->second) ? 1 : 0;
             },
             raft::PartnerOf(facts.configuration, facts.self)) > 0;
}

bool IsMuchFaster(Duration other, Duration own) { return kSlowerThanOthers * other <= own; }

// 0: the series is too short, or over.
Duration WaitOfSeries(const std::optional<SlowSeries>& series, MonotonicTime now) {
  const bool counts = series.has_value() && series->steps >= kSeriesStepsMin &&
                      series->ended - series->begun >= kSeriesMin && now - series->ended <= kSeriesCounts;
  return counts ? series->shortest : Duration::zero();
}

// How long the work has hung that the others have done; 0: there is none.
Duration HungFor(const ProgressFacts& facts) {
  const Duration log = facts.log.oldest;
  const Duration store = facts.store.oldest;
  const auto has_written = [log](const OthersReport& other) { return IsMuchFaster(other.log, log); };
  // A report tells something only if the same work could have waited for some time when it was made.
  const auto has_applied = [store](const OthersReport& other) {
    return store - other.age >= kHungAfter / 2 && IsMuchFaster(other.store, store - other.age);
  };
  const bool log_hangs = log >= kHungAfter && facts.lacks_committed && HoldsForQuorum(facts, has_written);
  const bool store_hangs = store >= kHungAfter && HoldsForQuorum(facts, has_applied);
  return std::max(log_hangs ? log : Duration::zero(), store_hangs ? store : Duration::zero());
}

// A member without a recent write reports 0 for its log.
bool IsUsuallySlower(const ProgressFacts& facts, MonotonicTime now) {
  const Duration log = WaitOfSeries(facts.log.series, now);
  const Duration store = WaitOfSeries(facts.store.series, now);
  const auto writes = [log](const OthersReport& other) {
    return other.log.count() > 0 && IsMuchFaster(other.log, log);
  };
  const auto applies = [store](const OthersReport& other) { return IsMuchFaster(other.store, store); };
  return (log.count() > 0 && HoldsForQuorum(facts, writes)) || (store.count() > 0 && HoldsForQuorum(facts, applies));
}

std::vector<raft::NodeId> PartnersOf(const std::set<MemberLink>& links, raft::NodeId member) {
  std::vector<raft::NodeId> partners;
  for (const auto& [one, other] : links) {
    if (one == member || other == member) partners.push_back(one == member ? other : one);
  }
  return partners;
}

bool IsToBlame(const BrokenLinks& links, raft::NodeId member) {
  const std::vector<raft::NodeId> partners = PartnersOf(links.lately, member);
  return !partners.empty() && std::ranges::all_of(partners, [&](raft::NodeId partner) {
    return PartnersOf(links.lately, partner).size() < partners.size();
  });
}

bool IsCutOff(const ProgressFacts& facts) {
  const std::vector<raft::NodeId> partners = PartnersOf(facts.links.now, facts.self);
  const bool lacks_leader = facts.leader == raft::kNobody || std::ranges::count(partners, facts.leader) > 0;
  return !partners.empty() && lacks_leader && IsToBlame(facts.links, facts.self);
}

}  // namespace

Ailment Diagnose(const ProgressFacts& facts, MonotonicTime now) {
  const Duration long_wait = kSilentAfter * facts.election_timeout;
  const Duration hung_for = HungFor(facts);
  if (hung_for >= long_wait) return Ailment::kStalled;
  if (const Duration pause = WaitOfSeries(facts.pauses, now); pause.count() > 0) {
    const auto runs = [pause](const OthersReport& other) { return IsMuchFaster(other.store, pause); };
    return HoldsForQuorum(facts, runs) ? Ailment::kStalled : Ailment::kOverloaded;
  }
  if (hung_for.count() > 0 || IsUsuallySlower(facts, now)) return Ailment::kSlow;
  if (IsCutOff(facts)) return Ailment::kCutOff;
  return std::max(facts.log.oldest, facts.store.oldest) >= long_wait ? Ailment::kOverloaded : Ailment::kNone;
}

std::set<MemberLink> FindBrokenLinks(const std::map<raft::NodeId, Hearing>& members) {
  std::set<MemberLink> links;
  for (const auto& [id, hearing] : members) {
    for (const raft::NodeId other : hearing.unreached) {
      const bool is_reached = std::ranges::any_of(members, [other](const auto& third) {
        const Hearing& its = third.second;
        return third.first != other && its.can_tell &&
               std::ranges::count(its.unreached, other) + std::ranges::count(its.silent, other) == 0;
      });
      if (is_reached) links.insert(std::minmax(id, other));
    }
  }
  return links;
}

raft::NodeId FindBetterConnected(const BrokenLinks& links, raft::NodeId leader, const std::vector<raft::NodeId>& fit) {
  const auto is_to_blame = [&links](raft::NodeId member) { return IsToBlame(links, member); };
  if (std::ranges::all_of(PartnersOf(links.now, leader), is_to_blame)) return raft::kNobody;
  const auto better = std::ranges::find_if(fit, [&](raft::NodeId member) {
    return PartnersOf(links.now, member).empty() &&
           PartnersOf(links.lately, member).size() < PartnersOf(links.lately, leader).size();
  });
  return better == fit.end() ? raft::kNobody : *better;
}

bool IsInTriangle(const std::set<MemberLink>& broken, const std::map<raft::NodeId, Hearing>& hearings,
                  const raft::Configuration& configuration, raft::NodeId member) {
  const auto reaches = [&](raft::NodeId one, raft::NodeId other) {
    const auto sender = hearings.find(one), receiver = hearings.find(other);
    // Silence counts here: a sender that cannot connect to this member cannot report that to it, either.
    return one != other && !broken.contains(std::minmax(one, other)) &&
           (sender == hearings.end() || std::ranges::count(sender->second.unreached, other) == 0) &&
           (receiver == hearings.end() || std::ranges::count(receiver->second.silent, one) == 0);
  };
  std::vector<raft::NodeId> reached = configuration.voters;
  reached.insert(reached.end(), configuration.learners.begin(), configuration.learners.end());
  std::erase_if(reached, [&](raft::NodeId other) { return !reaches(member, other) || !reaches(other, member); });
  return std::ranges::any_of(reached, [&](raft::NodeId one) {
    return std::ranges::any_of(reached, [&](raft::NodeId other) { return reaches(one, other) && reaches(other, one); });
  });
}

}  // namespace regent::server
