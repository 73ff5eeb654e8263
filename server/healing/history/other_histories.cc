#include "server/healing/history/other_histories.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "server/core/membership/find_member.h"
#include "server/healing/history/history_rules.h"

namespace regent::server {
namespace {

constexpr int kSightingShown = 30, kLaterShownAfter = 10, kReturnAgainAfter = 60;  // E
constexpr size_t kSightingsMax = 16;

bool HearsMemberWith(raft::LogEnd entry, const MemberReports& reports) {
  return std::ranges::any_of(reports.Running(), [&](raft::NodeId id) { return reports.Judge(id).log >= entry; });
}

}  // namespace

std::vector<OtherHistories::KnownNode> OtherHistories::Nodes() const {
  std::vector<KnownNode> nodes;
  for (const api::Member& member : parts_.directory.ForJoiners()) {
    if (member.id == parts_.replica.options.member_id || member.key.empty()) continue;
    const MemberState state = parts_.reports.Judge({member.id}).state;
    nodes.push_back({.node = member, .takes_part = state != MemberState::kUnreachable});
  }
  const std::shared_ptr<const ClusterView> cluster = parts_.directory.view();
  for (const storage::NodeRecord& spare : cluster->spares) {
    if (spare.id == parts_.replica.options.member_id) continue;
    const SpareReports::Judgement& judgement = parts_.spare_reports.Judge(spare.id);
    nodes.push_back({.node = {.id = spare.id, .peer_urls = judgement.report.peer_urls, .key = spare.key},
                     .is_spare = true,
                     .takes_part = judgement.responds});
  }
  return nodes;
}

bool OtherHistories::Hear(const HistorySummary& own, const HistorySummary& other, uint64_t id, bool has_known_key) {
  const HistorySummaryFacts facts{
      .has_known_key = has_known_key,
      .is_member = !other.is_spare && raft::IsMember(parts_.replica.driver.configuration(), {other.node_id}),
      .was_left_behind = parts_.directory.view()->ContinuedWithout(other.node_id).has_value(),
      .is_ready = parts_.replica.ready.load()};
  const NodeMutants& mutants = parts_.replica.options.mutants;
  // A link that loses large messages still carries history summaries, and explains why the member lags.
  if (parts_.reports.Judge({other.node_id}).keeps_breaking) lags_.erase(other.name);
  switch (const HistorySummaryResult result = EvaluateHistorySummary(own, other, facts)) {
    case HistorySummaryResult::kNothing:
      return false;
    case HistorySummaryResult::kOtherRestore:
      if (PLANTED(mutants.hide_other_restore)) return false;
      Note(other.name, OtherHistory::Kind::kOtherRestore);
      return false;
    case HistorySummaryResult::kOlder:
      Note(other.name, OtherHistory::Kind::kOlder);
      return false;
    case HistorySummaryResult::kLagsOrOlder:
      NoteIfLasting(other.name, OtherHistory::Kind::kOlder);
      return false;
    case HistorySummaryResult::kLagsOrLaterOfStranger:
      NoteIfLasting(other.name, OtherHistory::Kind::kLater);
      return false;
    case HistorySummaryResult::kLagsOrOtherRecovery:
      NoteIfLasting(other.name, OtherHistory::Kind::kRecovered);
      return false;
    case HistorySummaryResult::kOtherRecovery:
      Note(other.name, OtherHistory::Kind::kRecovered);
      return false;
    case HistorySummaryResult::kLeftBehind:
      if (PLANTED(mutants.ignore_told_recovery)) return false;
      Note(other.name, OtherHistory::Kind::kRecovered);
      parts_.left_behind.OnRefused(
          {.by = {id}, .continued_from = *other.continued_without, .by_spare = other.is_spare});
      return true;
    case HistorySummaryResult::kLater:
    case HistorySummaryResult::kLaterWithOwnLog:
      if (!parts_.guard.active() || PLANTED(mutants.ignore_later_history)) return false;
      parts_.guard.OnShown(other.epoch.entry);
      Note(other.name, OtherHistory::Kind::kLater);
      // If a known member has the later history, that is this member's own, and only the leader is out of reach.
      if (facts.is_member || HearsMemberWith(other.epoch.entry, parts_.reports)) {
        return_until_ = {};
        return false;
      }
      // This member must not follow them: it may have entries of its own with their terms and indexes.
      if (result == HistorySummaryResult::kLater || parts_.guard.is_overtaken()) return false;
      ReturnIfLasting(id);
      return true;
  }
  return false;
}

void OtherHistories::OnSpareReport(uint64_t id, const ConfigurationEpoch& epoch) {
  const std::shared_ptr<const ClusterView> cluster = parts_.directory.view();
  const ConfigurationEpoch own = cluster->history.epoch;
  if (!IsBehind(own, epoch)) return;
  if (const storage::NodeRecord* const spare = cluster->FindSpare(id))
    Hear({.epoch = own}, {.node_id = id, .name = spare->name, .is_spare = true, .epoch = epoch}, id,
         /*has_known_key=*/true);
}

void OtherHistories::OnOtherRestore(raft::NodeId member) {
  Note(NameOf(parts_.directory.view()->members, member.value), OtherHistory::Kind::kOtherRestore);
}

void OtherHistories::Note(const std::string& name, OtherHistory::Kind kind) {
  const MonotonicTime now = parts_.replica.seams.raft_loop.Now();
  std::erase_if(sightings_, [now](const auto& sighting) { return sighting.second.until <= now; });
  if (sightings_.size() >= kSightingsMax && !sightings_.contains(name)) return;
  Sighting& sighting = sightings_.try_emplace(name, Sighting{.since = now}).first->second;
  sighting.kind = kind;
  sighting.until = now + kSightingShown * parts_.replica.options.election_timeout;
}

void OtherHistories::NoteIfLasting(const std::string& name, OtherHistory::Kind kind) {
  const MonotonicTime now = parts_.replica.seams.raft_loop.Now();
  const Duration lasting = kLaterShownAfter * parts_.replica.options.election_timeout;
  std::erase_if(lags_, [now](const auto& lag) { return lag.second.until <= now; });
  Sighting& lag = lags_.try_emplace(name, Sighting{.since = now}).first->second;
  lag.kind = kind;
  lag.until = now + lasting;
  if (now - lag.since >= lasting) Note(name, kind);
}

void OtherHistories::ReturnIfLasting(uint64_t through) {
  const MonotonicTime now = parts_.replica.seams.raft_loop.Now();
  const Duration election_timeout = parts_.replica.options.election_timeout;
  const MonotonicTime later = now + kLaterShownAfter * election_timeout;
  if (std::exchange(return_until_, later) <= now) return_at_ = later;
  if (now < return_at_) return;
  return_at_ = now + kReturnAgainAfter * election_timeout;
  parts_.replica.options.on_event(WasLeftBehind{.by = {through}, .by_recovery = false});
}

bool OtherHistories::TakesPart(const std::string& name) const {
  const std::shared_ptr<const ClusterView> cluster = parts_.directory.view();
  const auto is_in_sync = [&](const api::Member& one) {
    return one.name == name && one.id != parts_.replica.options.member_id && parts_.reports.Judge({one.id}).able;
  };
  const auto responds = [&](const storage::NodeRecord& one) {
    return one.name == name && parts_.spare_reports.Judge(one.id).responds;
  };
  return parts_.replica.driver.leader() != 0 &&
         (std::ranges::any_of(cluster->members, is_in_sync) || std::ranges::any_of(cluster->spares, responds));
}

// A member that only lags is shown later histories, too, for example while the machines return from a power failure.
std::vector<OtherHistory> OtherHistories::Seen() const {
  const MonotonicTime now = parts_.replica.seams.raft_loop.Now();
  std::vector<OtherHistory> seen;
  for (const auto& [name, sighting] : sightings_) {
    const bool is_lasting = now - sighting.since >= kLaterShownAfter * parts_.replica.options.election_timeout;
    const auto lag = lags_.find(name);
    const bool is_of_stranger = lag != lags_.end() && lag->second.kind == OtherHistory::Kind::kLater;
    const bool counts = sighting.kind == OtherHistory::Kind::kLater && !is_of_stranger
                            ? parts_.guard.is_overtaken() || (parts_.guard.is_held_back() && is_lasting)
                            : !TakesPart(name);
    if (now < sighting.until && counts) seen.push_back({sighting.kind, name});
  }
  return seen;
}

}  // namespace regent::server
