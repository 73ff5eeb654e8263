#include "server/healing/history/history_guard.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/find_member.h"
#include "server/healing/health/member_health.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

constexpr int kReportsAwaited = 2;                          // E
constexpr uint64_t kCheckedInEntry = kOvertakingEntry - 1;  // like that one, in place of a member's ID
constexpr Duration kSaveApplied = std::chrono::seconds(2);

// A new cluster may lose its power before the setting is in the flushed store.
bool Guards(const NodeOptions& options, const storage::ClusterSettings& settings) {
  return settings.healing.value_or(options.self_healing);
}

}  // namespace

HistoryGuard::HistoryGuard(Replica& replica, Proposer& proposer, const Directory& directory,
                           const Leadership& leadership)
    : replica_(replica),
      proposer_(proposer),
      directory_(directory),
      leadership_(leadership),
      self_{replica.options.member_id},
      awaits_reports_(Guards(replica.options, storage::DecodeSettings(replica.seams.state_machine.Settings())) &&
                      !replica.driver.Alone() && replica.shown_before.last_index > kBootstrapIndex) {}

bool HistoryGuard::active() const { return Guards(replica_.options, directory_.view()->settings); }

void HistoryGuard::Start() {
  started_ = replica_.seams.raft_loop.Now();
  for (const storage::AppliedEntry& entry : replica_.options.applied) {
    const raft::LogEnd applied{{entry.term}, {entry.index}};
    if (entry.member == kShownEntry || entry.member == kOvertakingEntry) shown_ = applied;
    if (entry.member == kOvertakingEntry) GiveWay();
    if (entry.member == kCheckedInEntry) checked_in_ = applied;
    if (!raft::IsMember(replica_.driver.configuration(), {entry.member})) continue;
    peers_[{entry.member}].applied = applied;
    replica_.driver.LearnCommitted(applied);
  }
  Peer& own = peers_[self_];
  if (own.applied.index > replica_.driver.persisted().index) own.seen_here = own.applied.index;
  UpdateFloor();
}

void HistoryGuard::Tick() {
  const RaftDriver::Position applied = replica_.driver.applied();
  peers_[self_].applied = std::max(peers_[self_].applied, {applied.term, applied.index});
  Forget();
  CheckShown();
  UpdateFloor();
  if (!active() || replica_.stopping.load()) return;
  for (const auto& [id, peer] : peers_) EnterTermOf(peer.applied);
  if (!PLANTED(replica_.options.mutants.follows_term_below_check_in)) EnterTermOf(CheckedIn());
  // Old images that have not had a report or the check-in in time may have elected this member in the very same term.
  const raft::LogEnd end_as_leader{{replica_.driver.term()}, {replica_.driver.last_index()}};
  const auto is_ahead = [&end_as_leader](const auto& peer) { return peer.second.applied > end_as_leader; };
  if (lacks_checked_in() || (leadership_.leads() && std::ranges::any_of(peers_, is_ahead))) replica_.driver.StepDown();
  if (leadership_.leads()) ReportLoss();
  Save();
}

void HistoryGuard::EnterTermOf(raft::LogEnd applied) {
  if (applied.term.value <= replica_.driver.term()) return;
  replica_.driver.LearnCommitted(applied);
  replica_.driver.Turn();
}

// A member without others may be an image from before the second one joined.
void HistoryGuard::AwaitCheckIns() { awaits_reports_ = awaits_check_ins_ = true; }

bool HistoryGuard::lacks_checked_in() const {
  const RaftDriver::Position end = replica_.driver.persisted();
  return raft::LogEnd{end.term, end.index} < CheckedIn();
}

void HistoryGuard::OnCheckIns(raft::LogEnd newest) {
  if (newest > checked_in_ || !lacks_checked_in()) checked_in_ = newest;
  if (lacks_checked_in() && save_at_ != MonotonicTime::max()) save_at_ = {};
  awaits_check_ins_ = false;
  UpdateFloor();
}

raft::LogEnd HistoryGuard::CheckedIn() const {
  return replica_.driver.configuration().voters.size() < 3 ? checked_in_ : raft::LogEnd();
}

bool HistoryGuard::OnReport(raft::NodeId from, const MemberReport& report) {
  const bool is_member = raft::IsMember(replica_.driver.configuration(), from);
  const uint64_t leader = replica_.driver.leader();
  // The leader may have joined while this member was away.
  const bool is_believed = leader == from.value || (leader == 0 && is_member);
  // Also with healing off here, because the write that turned it off may be among the lost ones.
  const ReportDetails& details = report.details;
  if (details.receiver_conflicts && is_believed && !std::exchange(has_given_up_, true)) {
    replica_.driver.SetSilent(true);
    replica_.options.on_event(
        Damaged{Damage::kUniqueData, "this node has writes that the cluster lost while the node was away"});
  }
  if (!is_member) return true;
  Peer& peer = peers_[from];
  peer.heard = replica_.seams.raft_loop.Now();
  peer.log = {report.last_term, report.last_index};
  peer.leader = report.leader;
  if (!active()) return true;
  FindConflict(peer, details);
  if (peer.conflict.has_value()) {
    peer.seen_here = {};
  } else {
    peer.applied = std::max(peer.applied, details.applied);
    if (details.receiver_applied > replica_.driver.persisted().index) {
      LOG_IF(WARNING, !IsOutdated())
          << "the log lacks entries that this member has applied: its disk went back in time, "
             "or loses writes after a sync"
          << Field("applied", details.receiver_applied.value);
      peer.seen_here = details.receiver_applied;
    }
  }
  UpdateFloor();
  return !peer.conflict.has_value();
}

void HistoryGuard::FindConflict(Peer& peer, const ReportDetails& details) const {
  if (PLANTED(replica_.options.mutants.overwrite_conflict)) return;
  const bool has_fingerprint = details.fingerprint.has_value();
  const bool differs = has_fingerprint && (peer.contradicted_in == peer.log.term ||
                                           Conflicts(directory_.view()->fingerprints, *details.fingerprint));
  const bool is_told = has_fingerprint && details.receiver_differs;
  peer.is_found_here = differs || ConflictsHere(details.applied);
  peer.conflict = peer.is_found_here || is_told ? std::optional(details.applied) : std::nullopt;
  if (differs || is_told) peer.applied = {};  // Forget cannot tell that the entry is lost
}

// A rejection makes the leader send older entries.
bool HistoryGuard::Admits(const raft::Message& message) {
  if (is_overtaken()) return false;
  if (PLANTED(replica_.options.mutants.overwrite_conflict)) return true;
  const auto peer = peers_.find(message.from);
  if (peer != peers_.end() && peer->second.conflict.has_value()) return false;
  if (replica_.driver.Contradicts(message)) {
    if (peer != peers_.end()) peer->second.contradicted_in = message.term;
    if (!active()) Contradicted();
    return false;
  }
  return !std::holds_alternative<raft::AppendRejected>(message.body) || MayOverwrite(message.from);
}

// Nothing would replace this member, and it must not serve the data of another history.
void HistoryGuard::Contradicted() {
  replica_.driver.SetSilent(true);
  replica_.options.on_fatal(
      "the leader has other entries than this member has committed: the disks of other members went back in time, or "
      "the members began with different data. Keep this data directory, which may hold writes that the cluster lacks. "
      "To continue without them, remove this member, and add it again with an empty data directory");
}

bool HistoryGuard::MayOverwrite(raft::NodeId member) const {
  if (PLANTED(replica_.options.mutants.overwrite_conflict)) return true;
  if (!active()) return true;
  const auto peer = peers_.find(member);
  return peer != peers_.end() && IsHeard(peer->second) && !peer->second.conflict.has_value();
}

void HistoryGuard::Describe(raft::NodeId to, ReportDetails& details) const {
  const RaftDriver::Position applied = replica_.driver.applied();
  if (applied.term != raft::Term{}) details.applied = {applied.term, applied.index};
  if (const auto own = peers_.find(self_); own != peers_.end())
    details.applied = std::max(details.applied, own->second.applied);
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  if (!cluster->fingerprints.empty()) details.fingerprint = cluster->fingerprints.back();
  details.outdated = IsOutdated();
  const auto peer = peers_.find(to);
  if (peer == peers_.end()) return;
  details.receiver_applied = peer->second.applied.index;
  details.receiver_differs = peer->second.is_found_here && IsHeard(peer->second);
  details.receiver_conflicts =
      active() && peer->second.conflict.has_value() && leadership_.leads() && cluster->HasIncident(to.value);
}

void HistoryGuard::OnShown(raft::LogEnd entry) {
  shown_ = std::max(shown_, entry);
  CheckShown();
  UpdateFloor();
}

// The entry was committed before it was shown. So in the same history, a read that begins afterwards waits for it.
void HistoryGuard::CheckShown() {
  if (shown_ == raft::LogEnd{} || is_overtaken()) return;
  const RaftDriver::Position applied = replica_.driver.applied();
  // Read this before the configuration epoch, which is published before the applied index.
  const bool has_passed =
      raft::LogEnd{applied.term, applied.index} >= shown_ && replica_.applier.applied() >= applied.index;
  if (directory_.view()->history.epoch.entry >= shown_) {
    shown_ = {};
    return;
  }
  if (has_passed) return GiveWay();
  if (replica_.driver.leader() == 0 || replica_.stopping.load() || std::exchange(is_reading_, true)) return;
  replica_.gate.Wait(replica_.Bounded(MonotonicTime::max()), [this, entry = shown_](const absl::Status& read) {
    replica_.seams.raft_loop.Post([this, entry, is_current = read.ok()] {
      is_reading_ = false;
      if (is_current && directory_.view()->history.epoch.entry < entry) GiveWay();
    });
  });
}

void HistoryGuard::GiveWay() {
  if (is_overtaken_.exchange(true)) return;
  LOG(ERROR) << "the cluster has a later history with other voters, so this member stops acknowledging writes and "
                "keeps its data: see regent status"
             << Field("later-term", shown_.term.value) << Field("later-index", shown_.index.value);
  if (save_at_ != MonotonicTime::max()) save_at_ = {};
  UpdateFloor();
  replica_.driver.StepDown();
}

std::optional<TermSpan> HistoryGuard::FindSharedLogEnd() const {
  const RaftDriver::Position end = replica_.driver.persisted();
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  if (replica_.driver.leader() != 0 || is_overtaken() || cluster->terms.empty() ||
      cluster->terms.back().term != end.term)
    return std::nullopt;
  const auto took_part = [this, &end](raft::NodeId voter) {
    const auto peer = peers_.find(voter);
    return peer != peers_.end() && peer->second.applied.term >= end.term;
  };
  if (!std::ranges::all_of(replica_.driver.configuration().voters, took_part)) return std::nullopt;
  return TermSpan{end.term, cluster->terms.back().first, end.index};
}

raft::LogEnd HistoryGuard::newest_applied() const {
  raft::LogEnd newest = std::max(shown_, CheckedIn());
  for (const auto& [id, peer] : peers_) newest = std::max(newest, peer.applied);
  return newest;
}

bool HistoryGuard::ConflictsHere(raft::LogEnd entry) const {
  if (PLANTED(replica_.options.mutants.overwrite_conflict)) return false;
  const raft::Index applied = replica_.applier.applied();  // first, because the view is published before it
  return Conflicts(directory_.view()->terms, applied, entry);
}

bool HistoryGuard::IsHeard(const Peer& peer) const {
  return peer.heard.has_value() &&
         replica_.seams.raft_loop.Now() - *peer.heard <= kSilentAfter * replica_.options.election_timeout;
}

bool HistoryGuard::IsOutdated() const {
  return std::any_of(peers_.begin(), peers_.end(), [](const auto& peer) { return peer.second.seen_here.value != 0; });
}

// Entries that the cluster has lost would keep this member from voting for ever.
void HistoryGuard::Forget() {
  const RaftDriver& driver = replica_.driver;
  std::erase_if(peers_, [&](const auto& peer) {
    return peer.first != self_ && !raft::IsMember(driver.configuration(), peer.first);
  });
  const RaftDriver::Position applied = driver.applied();
  const bool follows = driver.leader() != 0 && applied.term.value == driver.term();
  for (auto& [id, peer] : peers_) {
    const bool is_lost = ConflictsHere(peer.applied);
    if (is_lost) peer.applied = {};
    if (is_lost || (follows && applied.index >= peer.seen_here)) peer.seen_here = {};
  }
}

void HistoryGuard::UpdateFloor() {
  RaftDriver& driver = replica_.driver;
  const RaftDriver::Position own = driver.persisted();
  FloorFacts facts{
      .applied = newest_applied(), .outdated = IsOutdated(), .best_log = raft::LogEnd{own.term, own.index}};
  const raft::Configuration& all = driver.configuration();
  const bool awaits_check_ins = awaits_check_ins_ && all.voters.size() < 3;
  bool all_report = !awaits_history_summaries_ && !awaits_check_ins;
  for (const auto* part : {&all.voters, &all.outgoing_voters, &all.learners}) {
    for (const raft::NodeId id : *part) {
      if (id == self_) continue;
      const Peer& peer = peers_[id];
      all_report = all_report && peer.heard.has_value();
      if (part == &all.learners || !facts.best_log.has_value()) continue;
      facts.best_log = IsHeard(peer) ? std::optional(std::max(*facts.best_log, peer.log)) : std::nullopt;
    }
  }
  const Duration waited = replica_.seams.raft_loop.Now() - started_;
  const bool has_waited = !awaits_check_ins && waited >= kReportsAwaited * replica_.options.election_timeout;
  if (all_report || driver.leader() != 0 || has_waited) awaits_reports_ = false;
  facts.awaits_reports = awaits_reports_ || is_overtaken();
  driver.SetFloor(active() ? ChooseFloor(facts, replica_.options.mutants) : raft::LogEnd());
}

// A member that follows another leader belongs to a second cluster. Only an operator can choose between the two.
void HistoryGuard::ReportLoss() {
  const std::shared_ptr<const ClusterView> cluster = directory_.view();
  for (const auto& [id, peer] : peers_) {
    const bool is_alone = peer.leader == raft::kNobody || peer.leader == self_;
    if (reporting_ || !peer.conflict.has_value() || !IsHeard(peer) || !is_alone || cluster->HasIncident(id.value))
      continue;
    const api::IncidentRequest loss{.kind = api::IncidentRequest::Kind::kLoss,
                                    .member_id = id.value,
                                    .name = NameOf(cluster->members, id.value),
                                    .unix_seconds = replica_.options.UnixSeconds(),
                                    .term = peer.conflict->term.value,
                                    .revisions = kRevisionsSkipped};
    LOG(ERROR) << "the cluster has lost acknowledged writes, which a returning member has: it keeps them aside"
               << Field("member", loss.name) << Field("term", loss.term) << Field("index", peer.conflict->index.value);
    reporting_ = true;
    return proposer_.ProposeOwn(loss, 0, [this](const absl::Status&) { reporting_ = false; });
  }
}

void HistoryGuard::Save() {
  Loop& loop = replica_.seams.raft_loop;
  if (!replica_.options.save_applied || loop.Now() < save_at_) return;
  save_at_ = MonotonicTime::max();
  std::vector<storage::AppliedEntry> entries;
  entries.reserve(peers_.size());
  for (const auto& [id, peer] : peers_)
    entries.push_back({id.value, peer.applied.term.value, peer.applied.index.value});
  if (shown_ != raft::LogEnd{})
    entries.push_back({is_overtaken() ? kOvertakingEntry : kShownEntry, shown_.term.value, shown_.index.value});
  if (lacks_checked_in()) entries.push_back({kCheckedInEntry, checked_in_.term.value, checked_in_.index.value});
  replica_.seams.safety.Post([this, &loop, entries = std::move(entries)] {
    replica_.options.save_applied(entries);
    loop.Post([this, &loop] { save_at_ = loop.Now() + kSaveApplied; });
  });
}

}  // namespace regent::server
