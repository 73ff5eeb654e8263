#include "server/healing/health/member_reports.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"
#include "raft/planted_bug.h"
#include "server/healing/health/stop_permission.h"

namespace regent::server {
namespace {

constexpr Duration kReportInterval = std::chrono::seconds(1);  // the longest
constexpr int kSyncedBefore = 3;                               // E
constexpr int kProblemShown = 60;                              // E
constexpr int kSamplesPerTimeout = 4;                          // of the commit index, per E
// A connection keeps breaking if it does so twice within the first time, and until the second has passed.
constexpr Duration kBreaksApartMax = std::chrono::seconds(30);
constexpr Duration kBreakCounts = std::chrono::seconds(8);
// A link between followers carries nothing large until the leader fails, which is too late to notice that it cannot.
constexpr size_t kPaddingBytes = 1500;
constexpr Duration kPaddingInterval = std::chrono::seconds(3);
// A dead machine stays a member where nobody removes it, and must not hold the others' memory forever.
constexpr Duration kRebootMax = std::chrono::minutes(10);

}  // namespace

MemberReports::MemberReports(Loop& loop, Transport& transport, const NodeOptions& options, std::function<Own()> own)
    : loop_(loop),
      transport_(transport),
      options_(options),
      own_(std::move(own)),
      self_{options.member_id},
      clock_(options.heartbeat_interval, options.election_timeout),
      leader_since_(loop.Now()),
      ticked_at_(loop.Now()) {}

MonotonicTime MemberReports::Now() {
  const MonotonicTime now = loop_.Now();
  return PLANTED(options_.mutants.count_sleep_as_silence) ? now : clock_.Read(now);
}

void MemberReports::Tick(const raft::Configuration& configuration) {
  const MonotonicTime now = Now();
  ticked_at_ = loop_.Now();
  const Own own = DescribeSelf();
  AdoptMembers(configuration, now);
  NoteCommitted(own, now);
  NoteLeader(own.report.leader, now);
  OnReport(self_, own.report);
  const bool has_new_connection = NoteConnections(now);
  for (auto& [id, peer] : peers_) Update(peer, now);
  if (!has_new_connection && loop_.Now() < send_at_) return;
  send_at_ = loop_.Now() + std::min<Duration>(options_.election_timeout, kReportInterval);
  Send();
}

// Returns whether a member has connected. It may wait for a report before it votes.
bool MemberReports::NoteConnections(MonotonicTime now) {
  bool has_new = false;
  for (auto& [id, peer] : peers_) {
    const std::optional<MonotonicTime> since = transport_.ConnectedSince(id);
    const bool connected = id != self_ && since.has_value();
    if (id == self_ || since.has_value()) peer.reached = now;
    if (const auto before = std::exchange(peer.connected_since, since); before.has_value() && before != since)
      NoteBreak(peer, now);
    peer.keeps_breaking = now < peer.breaks_until;
    peer.is_unreached = peer.keeps_breaking || now - peer.reached > kSilentAfter * options_.election_timeout;
    if (std::exchange(peer.connected, connected) || !connected) continue;
    has_new = true;
    peer.pad_at = {};
  }
  return has_new;
}

void MemberReports::NoteAddresses(const std::vector<api::Member>& members) {
  for (const api::Member& member : members) {
    const auto moved = peers_.find({member.id});
    if (moved == peers_.end() || moved->second.peer_urls == member.peer_urls) continue;
    moved->second.peer_urls = member.peer_urls;
    for (auto& [id, peer] : peers_) {
      if (id != moved->first && self_ != moved->first) continue;
      peer.broke_at.reset();
      peer.breaks_until = {};
    }
  }
}

// Without its uptime, the break may be a restart.
void MemberReports::NoteBreak(Peer& peer, MonotonicTime now) {
  if (!peer.reports) return;
  const std::optional<MonotonicTime> before = std::exchange(peer.broke_at, now);
  if (before.has_value() && now - *before < kBreaksApartMax) peer.breaks_until = now + kBreakCounts;
}

MemberReports::Own MemberReports::DescribeSelf() const {
  Own own = own_();
  for (const auto& [id, peer] : peers_) {
    if (peer.judgement.silence > kSilentAfter * options_.election_timeout || peer.keeps_breaking)
      own.report.details.silent.push_back(id);
    if (peer.is_unreached) own.report.details.progress.unreached.push_back(id);
  }
  return own;
}

void MemberReports::Send() {
  const Own own = DescribeSelf();
  for (const auto& [id, peer] : peers_) SendTo(id, own);
  // A leader that joined in this member's absence sends no entries until it has a report (HistoryGuard::Admits).
  if (PLANTED(options_.mutants.report_only_to_known)) return;
  if (own.report.leader != raft::kNobody && !peers_.contains(own.report.leader)) SendTo(own.report.leader, own);
}

void MemberReports::SendTo(raft::NodeId id, const Own& own) {
  if (id == self_ || !transport_.ConnectedSince(id).has_value()) return;
  MemberReport report = own.report;
  if (const auto peer = peers_.find(id); peer != peers_.end() && loop_.Now() >= peer->second.pad_at) {
    peer->second.pad_at = loop_.Now() + kPaddingInterval;
    if (!PLANTED(options_.mutants.pads_no_report)) report.details.progress.padding.resize(kPaddingBytes);
  }
  if (own.address) own.address(id, report.details);
  transport_.Tell(id, std::move(report));
}

void MemberReports::OnWaiting(raft::NodeId id, const std::string& problem) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end()) return;
  peer->second.problem = problem.substr(0, kProblemBytesMax);
  peer->second.problem_until = Now() + kProblemShown * options_.election_timeout;
}

void MemberReports::OnReport(raft::NodeId from, const MemberReport& report) {
  const auto peer = peers_.find(from);
  if (peer == peers_.end()) return;  // it was removed, or this member does not know of it yet
  const MonotonicTime now = Now();
  const bool is_first = !std::exchange(peer->second.reports, true);
  const bool just_started =
      !committed_.empty() && now - committed_.front().at < kSyncedBefore * options_.election_timeout;
  if (is_first && just_started) {
    // This member does not know yet what was committed while it did not run. The others do.
    raft::Index& wanted = committed_.front().last.index;
    wanted = std::max(wanted, report.applied);
  }
  const raft::Index applied_before = std::exchange(peer->second.report, report).applied;
  // The report of a member that conflicts comes without its positions. The earlier ones were of its other history, too.
  if (report.last_index == raft::Index{} && applied_before != raft::Index{}) {
    newest_committed_ = {};
    for (const auto& [id, other] : peers_) newest_committed_ = std::max(newest_committed_, other.report.applied);
    for (auto& sample : committed_) sample.last.index = std::min(sample.last.index, newest_committed_);
  }
  peer->second.report.details.progress.padding = {};
  // The end of a connection to an earlier process may be noticed late.
  if (report.details.progress.uptime < kSilentAfter * options_.election_timeout) {
    peer->second.broke_at.reset();
    peer->second.breaks_until = {};
  }
  if (report.stopping) {
    peer->second.may_stop_until.reset();
    peer->second.judgement.able = false;  // another member may ask for permission to stop before the next tick
  }
  peer->second.heard = now;
  peer->second.answered_at = loop_.Now();
  peer->second.problem.clear();
  peer->second.in_sync = InSync(report);
  peer->second.committed = newest_committed_;
  newest_committed_ = std::max(newest_committed_, report.applied);
}

void MemberReports::OnMessage(raft::NodeId from) {
  if (const auto peer = peers_.find(from); peer != peers_.end()) peer->second.answered_at = loop_.Now();
}

bool MemberReports::HasAnswered(raft::NodeId id, MonotonicTime since) const {
  const auto peer = peers_.find(id);
  return id == self_ || (peer != peers_.end() && peer->second.answered_at > since);
}

// The next request to stop may arrive before the next tick.
void MemberReports::ExpectStop(raft::NodeId id) {
  const auto peer = peers_.find(id);
  if (peer == peers_.end()) return;
  peer->second.may_stop_until = Now() + kStopPatience * options_.election_timeout;
  peer->second.judgement.able = false;
}

MemberReports::Judgement MemberReports::Judge(raft::NodeId id) const {
  const auto peer = peers_.find(id);
  return peer == peers_.end() ? Judgement() : peer->second.judgement;
}

bool MemberReports::ReportsFullDisk(raft::NodeId id) const {
  const auto peer = peers_.find(id);
  return peer != peers_.end() && peer->second.reports && !peer->second.report.has_space;
}

std::vector<raft::NodeId> MemberReports::Running() const {
  std::vector<raft::NodeId> running;
  for (const auto& [id, peer] : peers_) {
    const bool is_silent = peer.judgement.silence > kSilentAfter * options_.election_timeout;
    if (!is_silent || !peer.judgement.lost) running.push_back(id);
  }
  return running;
}

std::map<raft::NodeId, Hearing> MemberReports::Hearings() const {
  const Duration silent_after = kSilentAfter * options_.election_timeout;
  std::map<raft::NodeId, Hearing> hearings;
  for (const auto& [id, peer] : peers_) {
    if (!peer.reports || peer.judgement.silence > silent_after) continue;
    const ReportProgress& progress = peer.report.details.progress;
    hearings[id] = {progress.unreached, peer.report.details.silent,
                    peer.judgement.ready && progress.uptime > silent_after};
  }
  return hearings;
}

raft::Index MemberReports::ShortestLog() const {
  raft::Index shortest = newest_committed_;
  for (const auto& [id, peer] : peers_) {
    if (peer.judgement.silence < kRebootMax) shortest = std::min(shortest, peer.report.last_index);
  }
  return shortest;
}

uint64_t MemberReports::LeasesMax() const {
  uint64_t least = UINT64_MAX;
  for (const auto& [id, peer] : peers_) least = std::min(least, peer.report.details.progress.leases_max);
  return least;
}

void MemberReports::AdoptMembers(const raft::Configuration& configuration, MonotonicTime now) {
  std::erase_if(peers_, [&](const auto& peer) { return !raft::IsMember(configuration, peer.first); });
  for (const auto* part : {&configuration.voters, &configuration.outgoing_voters, &configuration.learners}) {
    for (const raft::NodeId id : *part) {
      if (peers_.contains(id)) continue;
      peers_.emplace(id, Peer{.report = {},
                              .heard = now,
                              .health = MemberHealth(options_.election_timeout, now),
                              .judgement = {},
                              .reached = now});
    }
  }
}

// A member that is cut off from the leader learns from the others what is committed. Otherwise it would find itself, and
// all others that are behind, in sync.
void MemberReports::NoteCommitted(const Own& own, MonotonicTime now) {
  newest_committed_ = std::max(newest_committed_, own.committed.index);
  const Duration interval = options_.election_timeout / kSamplesPerTimeout;
  if (committed_.empty() || now - committed_.back().at >= interval) {
    committed_.push_back({.at = now, .last = {.index = newest_committed_, .term = own.committed.term}});
  }
  const MonotonicTime before = now - kSyncedBefore * options_.election_timeout;
  while (committed_.size() > 1 && committed_[1].at <= before) committed_.pop_front();
}

void MemberReports::NoteLeader(raft::NodeId leader, MonotonicTime now) {
  if (std::exchange(leader_, leader) != leader) leader_since_ = now;
  settled_ = leader_ != raft::kNobody && now - leader_since_ >= kSilentAfter * options_.election_timeout;
}

// An index alone could belong to entries that were never committed and will be overwritten. A log whose last entry has
// the term of a committed entry or a later one contains that entry if it is long enough (log matching, leader
// completeness). An empty log is that of a new member, which may not know yet what is committed.
bool MemberReports::InSync(const MemberReport& report) const {
  const RaftDriver::Position wanted = committed_.front().last;
  return report.last_index >= std::max(wanted.index, raft::Index{1}) && report.last_term >= wanted.term;
}

// 0: unknown.
std::chrono::microseconds MemberReports::FastestStepBesides(const Peer& peer, MonotonicTime now) const {
  std::chrono::microseconds fastest{0};
  for (const auto& [id, other] : peers_) {
    const bool is_known =
        other.report.step.count() > 0 && now - other.heard <= kSilentAfter * options_.election_timeout;
    if (&other != &peer && is_known && (fastest.count() == 0 || other.report.step < fastest))
      fastest = other.report.step;
  }
  return fastest;
}

void MemberReports::Update(Peer& peer, MonotonicTime now) const {
  const MemberReport& report = peer.report;
  const Duration silence = now - peer.heard;
  const bool silent = !peer.reports || silence > kSilentAfter * options_.election_timeout;
  const bool follows = !settled_ || report.leader == leader_;
  const bool stopping = report.stopping || (peer.may_stop_until.has_value() && now < *peer.may_stop_until);
  const Ailment ailment = silent ? Ailment::kNone : report.details.progress.ailment;
  const bool keeps_up = peer.in_sync && ailment != Ailment::kStalled && ailment != Ailment::kCutOff;
  const bool works = !silent && follows && keeps_up && !stopping;
  const bool able = works && report.has_space;
  const Duration step = ailment == Ailment::kSlow ? std::max<Duration>(report.step, StepTimes::kSlowStep) : report.step;
  peer.health.Observe(now, able, std::chrono::ceil<std::chrono::microseconds>(silent ? Duration::zero() : step),
                      FastestStepBesides(peer, now));

  const raft::Index committed = silent ? newest_committed_ : peer.committed;
  const uint64_t behind = committed.value - std::min(committed, report.last_index).value;
  // Its reports come over its own connection, but it cannot catch up without one in the other direction.
  const bool is_unreached =
      now - peer.reached > kSilentAfter * options_.election_timeout && !PLANTED(options_.mutants.wait_for_unreachable);
  const bool is_cut_off = peer.in_sync ? !follows : is_unreached;
  const MemberState state = silent || is_cut_off  ? MemberState::kUnreachable
                            : stopping            ? MemberState::kStopping
                            : !report.has_space   ? MemberState::kDiskFull
                            : !keeps_up           ? MemberState::kCatchingUp
                            : peer.health.ready() ? MemberState::kReady
                                                  : MemberState::kSettling;
  peer.judgement = {.state = state,
                    .able = able,
                    .ready = peer.health.ready(),
                    .lost = peer.health.lost(),
                    .slow = peer.health.slow(),
                    .slower = peer.health.slower(),
                    .silence = silence,
                    .behind = behind,
                    .step = report.step,
                    .log = {.term = report.last_term, .index = report.last_index},
                    .details = peer.reports ? std::optional(report.details) : std::nullopt,
                    .waits_for = silent && now < peer.problem_until ? peer.problem : "",
                    .unable_for = peer.health.unable_for(now),
                    .ailment = ailment,
                    .keeps_breaking = peer.keeps_breaking && now - peer.reached < options_.election_timeout,
                    .lacks_only_space = works && !able,
                    .leader = report.leader};
}

}  // namespace regent::server
