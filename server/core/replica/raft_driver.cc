#include "server/core/replica/raft_driver.h"

#include <algorithm>
#include <array>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/hexadecimal.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "raft/quorum.h"
#include "server/core/replica/command_format.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"

namespace regent::server {
namespace {

constexpr size_t kForwardBytesMax = 1 << 20;  // of one note; its last command may exceed it
constexpr size_t kHeldMax = 10'000;
constexpr Duration kLearnersWaitMax = std::chrono::milliseconds(9);

// Why the leader did not append a write. ErrLeaderChanged: the next leader may take it.
absl::Status ErrorOf(const raft::ProposeResult& refused) {
  const bool transferring = std::get<raft::Refused>(refused).reason == raft::Refused::Reason::kTransferring;
  return transferring ? api::ErrLeaderChanged() : api::ErrTooManyRequests();
}

raft::CoreOptions CoreOptionsOf(const NodeOptions& options) {
  raft::CoreOptions core = options.raft;
  core.heartbeat_ticks = 1;
  core.peer_gone_ticks_max = 0;  // LeaderWatch waits instead
  core.defers_for_learners = true;
  core.election_ticks = static_cast<uint32_t>(std::max<int64_t>(
      2, options.election_timeout.count() / std::max<int64_t>(1, options.heartbeat_interval.count())));
  return core;
}

}  // namespace

bool IsMembershipChange(size_t kind) {
  static const std::array<size_t, 6> kKinds = {
      api::WriteRequest(api::MemberJoinRequest()).index(),   api::WriteRequest(api::TokenCreateRequest()).index(),
      api::WriteRequest(api::TokensRevokeRequest()).index(), api::WriteRequest(api::MemberAddRequest()).index(),
      api::WriteRequest(api::MemberRemoveRequest()).index(), api::WriteRequest(api::MemberPromoteRequest()).index()};
  return std::find(kKinds.begin(), kKinds.end(), kind) != kKinds.end();
}

RaftDriver::RaftDriver(const NodeSeams& seams, const NodeOptions& options, raft::CoreStart start,
                       const ShownBefore& shown, LogDriver& log, Applier& applier, ReadGate& gate, Events events)
    : loop_(seams.raft_loop),
      options_(options),
      metrics_(seams.metrics),
      log_(log),
      applier_(applier),
      gate_(gate),
      transport_(seams.transport),
      events_(std::move(events)),
      intake_(options.proposals_waiting_max),
      core_(std::move(start), CoreOptionsOf(options), options.mutants.core),
      leader_watch_(seams, options, core_, [this] { GiveUpLeader(); }),
      settling_(seams.raft_loop, log, applier, shown, options.mutants),
      copy_pace_(options.snapshots.rates),
      handed_(core_.applied()) {
  Publish();
}

void RaftDriver::Start() {
  ticked_at_ = loop_.Now();
  Turn();
  loop_.PostAfter(options_.heartbeat_interval, [this] { Tick(); });
}

bool RaftDriver::Alone() const { return raft::IsAlone(core_.configuration(), core_.id()); }

// ---- inputs --------------------------------------------------------------------------------------------------------

absl::Status RaftDriver::Propose(Request& request) {
  if (commit() > applier_.applied().value + options_.unapplied_entries_max) return api::ErrTooManyRequests();
  using Put = Mailbox<Request>::Put;
  const size_t bytes = request.command.size();
  const bool fits = intake_bytes_.fetch_add(bytes) + bytes <= options_.proposals_waiting_bytes_max;
  const Put put = fits ? intake_.Add(request) : Put::kFull;
  if (put == Put::kFirst) loop_.Post([this] { TakeIntake(); });
  if (put == Put::kFirst || put == Put::kMore) return absl::OkStatus();
  intake_bytes_.fetch_sub(bytes);
  return put == Put::kFull ? api::ErrTooManyRequests() : api::ErrStopped();
}

void RaftDriver::TakeIntake() {
  intake_waits_ = !applier_.HasTakenAll();
  if (intake_waits_) return;
  intake_.TakeMore(taken_);
  Gather();
}

void RaftDriver::OnApplierTookAll() {
  if (intake_waits_) TakeIntake();
}

void RaftDriver::TakeRest() {
  intake_waits_ = false;
  intake_.TakeMore(taken_);
  ProposeGathered();
}

void RaftDriver::OnForwarded(raft::NodeId from, ForwardedWrites writes) {
  received_.emplace_back(from, std::move(writes));
  Gather();
}

void RaftDriver::Gather() {
  if (core_.role() != raft::Role::kLeader) return ProposeGathered();
  size_t gathered = taken_.size();
  for (const auto& [from, writes] : received_) gathered += writes.commands.size();
  const Duration wait = pace_.OnGathered(gathered, core_.last_index().value - core_.commit().value, loop_.Now());
  if (wait == Duration::zero()) return ProposeGathered();
  if (gather_timer_ == Loop::TimerId::kNone) gather_timer_ = loop_.PostAfter(wait, [this] { ProposeGathered(); });
}

void RaftDriver::ProposeGathered() {
  if (gather_timer_ != Loop::TimerId::kNone) loop_.Cancel(std::exchange(gather_timer_, Loop::TimerId::kNone));
  const raft::Index before = core_.last_index();
  for (auto& [from, writes] : std::exchange(received_, {})) ProposeReceived(from, std::move(writes));
  for (Request& request : taken_) {
    intake_bytes_.fetch_sub(request.command.size());
    ProposeHere(std::move(request));
  }
  taken_.clear();
  if (core_.last_index() > before) pace_.OnBatch(core_.last_index(), loop_.Now());
  Turn();
}

void RaftDriver::ProposeHere(Request request) {
  const uint8_t format = applier_.command_format();
  if (const absl::Status readable = CheckCommandFormat(request.command, format);
      !readable.ok() && !request.raises_format)
    return format <= storage::kNewStoreFormatMax ? Hold(std::move(request)) : Fail(std::move(request), readable);
  if (core_.role() != raft::Role::kLeader) {
    if (core_.leader() == raft::kNobody) return Hold(std::move(request));
    forwards_.push_back(std::move(request));
    return;
  }
  if (IsMembershipChange(request.proposal.kind)) {
    return events_.on_membership({.command = std::move(request.command),
                                  .from = raft::kNobody,
                                  .sequence = request.proposal.sequence,
                                  .proposal = std::move(request.proposal)});
  }
  const bool is_stamped = request.proposal.stamp.has_value();
  if (is_stamped && core_.transferee() != raft::kNobody) return Hold(std::move(request));
  Stamp(request);
  const raft::Bytes command(std::move(request.command));
  const raft::ProposeResult result = core_.Propose(command);
  if (!std::holds_alternative<raft::Proposed>(result)) return Fail(std::move(request), ErrorOf(result));
  if (is_stamped) request.proposal.kept = command;
  fresh_.push_back(std::move(request.proposal));
}

// A write that the leader of this term has refused waits for the next leader, or the next tick.
void RaftDriver::ProposeAgain(Proposal proposal) {
  const raft::Bytes sent = std::exchange(proposal.kept, {});
  Request request{.command = {}, .proposal = std::move(proposal)};
  if (writes_stopped_) return Fail(std::move(request), api::ErrStopped());
  if (request.proposal.deadline <= loop_.Now()) return Fail(std::move(request), api::ErrTimeout());
  const bool is_of_this_term = std::exchange(*request.proposal.stamp, core_.term()) == core_.term();
  request.command = storage::Restamp(sent, request.proposal.sequence, core_.term().value);
  is_of_this_term ? Hold(std::move(request)) : ProposeHere(std::move(request));
}

// REQUIRES: the command was never sent under its present sequence.
void RaftDriver::Stamp(Request& request) const {
  std::optional<raft::Term>& stamp = request.proposal.stamp;
  if (!stamp.has_value()) return;
  if (std::exchange(*stamp, core_.term()) != core_.term())
    request.command = storage::Restamp(request.command, request.proposal.sequence, stamp->value);
  if (PLANTED(options_.mutants.send_without_stamp))
    request.command = storage::Restamp(request.command, request.proposal.sequence, 0);
}

void RaftDriver::Fail(Request request, const absl::Status& why) {
  metrics_.server_proposals_failed_total.Increment();
  request.proposal.done(why);
}

void RaftDriver::HandCallers() {
  if (!fresh_.empty()) applier_.Apply({}, std::exchange(fresh_, {}));
}

void RaftDriver::Hold(Request request) {
  const size_t bytes = request.command.size();
  if (held_.size() >= kHeldMax || held_bytes_ + bytes > options_.proposals_waiting_bytes_max)
    return Fail(std::move(request), api::ErrTooManyRequests());
  held_bytes_ += bytes;
  held_.push_back(std::move(request));
}

std::vector<RaftDriver::Request> RaftDriver::TakeHeld() {
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

void RaftDriver::ProposeHeld() {
  for (Request& request : TakeHeld()) ProposeHere(std::move(request));
}

// Sends the requests of this turn together. Their callers wait at the applier, as if they had been proposed here.
void RaftDriver::SendForwards() {
  std::vector<Request> requests = std::exchange(forwards_, {});
  const raft::NodeId leader = core_.leader();
  if (leader == raft::kNobody || core_.role() == raft::Role::kLeader) {  // the leader changed during this turn
    for (Request& request : requests) ProposeHere(std::move(request));
    return;
  }
  // It reconnects soon, or another member will lead. A write that is lost with a connection cannot be sent again in the same term.
  if (!transport_.ConnectedSince(leader).has_value() || transport_.IsStalled(leader)) {
    for (Request& request : requests) Hold(std::move(request));
    return;
  }
  for (size_t next = 0; next < requests.size();) {
    ForwardedWrites writes;
    const size_t first = next;
    for (size_t bytes = 0; next < requests.size() && bytes < kForwardBytesMax; ++next) {
      Stamp(requests[next]);
      bytes += requests[next].command.size();
      writes.commands.push_back(requests[next].command);
    }
    if (PLANTED(options_.mutants.forward_twice)) transport_.Tell(leader, writes);
    const bool sent = transport_.Tell(leader, std::move(writes));
    const bool is_congested = !sent && transport_.ConnectedSince(leader).has_value();
    for (size_t i = first; i < next; ++i) {
      Request request = std::move(requests[i]);
      if (!sent) {
        is_congested ? Fail(std::move(request), api::ErrTooManyRequests()) : Hold(std::move(request));
        continue;
      }
      if (request.proposal.stamp.has_value()) request.proposal.kept = std::move(request.command);
      fresh_.push_back(std::move(request.proposal));
    }
  }
}

// Checks each command before proposing it: if apply could not decode an entry, every member would stop. A member that waits
// for a snapshot might never see the entry of its client's write. After a refusal, it sends the write again.
void RaftDriver::ProposeReceived(raft::NodeId from, ForwardedWrites writes) {
  const bool needs_snapshot = std::ranges::any_of(
      core_.peers(), [from](const raft::PeerStatus& peer) { return peer.id == from && peer.needs_snapshot; });
  for (std::string& command : writes.commands) {
    const absl::StatusOr<storage::Command> decoded = storage::DecodeCommand(command);
    if (!decoded.ok() || decoded->request.node != from.value) continue;  // no correct member sends this
    WriteRefused refused{.sequence = decoded->request.sequence, .why = api::ErrLeaderChanged()};
    if (core_.role() == raft::Role::kLeader && !(needs_snapshot && decoded->leader_term != 0)) {
      if (IsMembershipChange(decoded->body.index())) {
        events_.on_membership({.command = std::move(command), .from = from, .sequence = refused.sequence});
        continue;
      }
      const raft::ProposeResult result = core_.Propose(raft::Bytes(std::move(command)), from);
      if (std::holds_alternative<raft::Proposed>(result)) continue;
      refused.why = ErrorOf(result);
    }
    transport_.Tell(from, std::move(refused));
  }
}

void RaftDriver::OnRefused(const WriteRefused& refused) {
  HandCallers();  // the caller may still be in fresh_
  applier_.Refuse(refused.sequence, refused.why);
}

void RaftDriver::OnRemoved(std::vector<api::Member> rest) {
  for (Request& request : TakeHeld()) fresh_.push_back(std::move(request.proposal));  // no leader will take them
  HandCallers();
  applier_.AnswerRemovals({.revision = {}, .members = std::move(rest)});
}

bool RaftDriver::ReadIndex(raft::ReadId id) {
  const bool asked = core_.ReadIndex(id);
  if (asked) Turn();
  return asked;
}

void RaftDriver::OnPersisted(raft::StepId step) {
  step_out_ = false;
  step_times_.Add(loop_.Now(), StepAge());  // a wait for space says nothing about the disk's speed
  step_since_.reset();
  Send(std::exchange(after_persist_, {}));
  core_.Persisted(step);
  Turn();
}

void RaftDriver::OnInstalled(raft::StepId step) {
  step_out_ = false;
  Send(std::exchange(after_persist_, {}));
  core_.Installed(step);
  settling_.OnInstalled(core_.applied());
  handed_ = core_.applied();
  handed_bytes_ = 0;
  Turn();
}

void RaftDriver::SnapshotReported(raft::NodeId peer, raft::Term term, bool sent, raft::Index index) {
  core_.SnapshotReported(peer, term, sent, index);
  Turn();
}

void RaftDriver::OnFetched(const raft::LogFetch& fetch, raft::FetchResult result) {
  core_.Fetched(fetch, std::move(result));
  Turn();
}

// A sole voter needs neither ticks nor messages to win. A floor that no log reaches ends its campaign.
void RaftDriver::SetSilent(bool silent) {
  if (silent) core_.SetFloor({{UINT64_MAX}, {UINT64_MAX}});
  silent_ = silent;
}

void RaftDriver::SetFloor(raft::LogEnd floor) {
  if (!silent_) core_.SetFloor(floor);
}

void RaftDriver::Win(uint64_t pact) {
  if (silent_) return;
  core_.Win(pact);
  Turn();
}

void RaftDriver::Step(raft::Message message) {
  if (silent_) return;
  const raft::NodeId from = message.from;
  core_.Step(std::move(message));
  leader_watch_.AfterMessage(from);
  Turn();
}

void RaftDriver::TransferLeadership(raft::NodeId to, MonotonicTime deadline,
                                    absl::AnyInvocable<void(absl::Status)> done) {
  if (transfer_.has_value()) return done(api::ErrTimeoutLeaderTransfer());
  const raft::ProposeResult result = core_.TransferLeadership(to);
  if (const auto* refused = std::get_if<raft::Refused>(&result)) {
    const bool bad = refused->reason == raft::Refused::Reason::kBadTransferee;
    const bool elsewhere = refused->reason == raft::Refused::Reason::kNotLeader;
    return done(bad         ? api::ErrBadLeaderTransferee()
                : elsewhere ? api::ErrNotLeader()
                            : api::ErrTimeoutLeaderTransfer());
  }
  transfer_.emplace(Transfer{to, deadline, std::move(done)});
  Turn();
}

// The core gives up a transfer after an election timeout. Then this member continues to lead.
void RaftDriver::WatchTransfer() {
  if (!transfer_.has_value()) return;
  const bool over = core_.leader() == transfer_->to;
  const bool given_up = core_.role() == raft::Role::kLeader && core_.transferee() == raft::kNobody;
  if (!over && !given_up && loop_.Now() < transfer_->deadline) return;
  Transfer transfer = *std::exchange(transfer_, std::nullopt);
  transfer.done(over ? absl::OkStatus() : api::ErrTimeoutLeaderTransfer());
}

bool RaftDriver::ProposeConfiguration(raft::Configuration target, MembershipRequest& request) {
  const raft::ProposeResult result = core_.ProposeConfiguration(
      {.target = std::move(target), .expected = core_.configuration_index(), .context = request.command});
  if (!std::holds_alternative<raft::Proposed>(result)) return false;
  if (request.proposal.has_value()) fresh_.push_back(*std::move(request.proposal));
  Turn();
  return true;
}

void RaftDriver::PeerGone(raft::NodeId peer) {
  leader_watch_.OnClosed(peer);
  if (peer == core_.leader()) return;
  core_.PeerGone(peer, core_.term());
  Turn();
}

// The tick starts the campaign.
void RaftDriver::GiveUpLeader() {
  if (silent_) return;
  core_.PeerGone(core_.leader(), core_.term());
  core_.Tick();
  Turn();
}

// Counted and logged as in etcd: a heartbeat that is more than one interval late.
void RaftDriver::WatchHeartbeats() {
  const MonotonicTime now = loop_.Now();
  const Duration late = now - std::exchange(ticked_at_, now) - 2 * options_.heartbeat_interval;
  const size_t others = core_.role() == raft::Role::kLeader ? core_.peers().size() : 0;
  if (late <= Duration::zero() || others == 0) return;
  metrics_.server_heartbeat_send_failures_total.Increment(others);
  LOG(WARNING) << "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow "
                  "disk; exceeded by "
               << std::chrono::duration_cast<std::chrono::milliseconds>(late).count() << " ms";
}

// Fails the writes that are overdue, wherever they wait, and tries the held ones again.
void RaftDriver::ReviewWaiting() {
  const auto is_overdue = [now = loop_.Now()](const Request& request) { return request.proposal.deadline <= now; };
  for (Request& request : intake_waits_ ? intake_.TakeIf(is_overdue) : std::vector<Request>()) {
    intake_bytes_.fetch_sub(request.command.size());
    Fail(std::move(request), api::ErrTimeout());
  }
  for (Request& request : TakeHeld())
    is_overdue(request) ? Fail(std::move(request), api::ErrTimeout()) : ProposeHere(std::move(request));
  HandCallers();  // also those whose entries are not committed
  applier_.FailOverdue();
}

void RaftDriver::Tick() {
  WatchHeartbeats();
  loop_.PostAfter(options_.heartbeat_interval, [this] { Tick(); });
  if (!silent_) core_.Tick();
  if (!silent_) leader_watch_.Tick();
  if (step_since_.has_value() && log_.waits_for_space()) step_since_ = loop_.Now();
  if (step_since_.has_value() && loop_.Now() - *step_since_ >= options_.disk_stall_max) {
    step_since_.reset();
    options_.on_fatal("the log's disk has not responded for too long");
  }
  // Heartbeats would continue although nothing can be written. Another voter must lead.
  if (step_since_.has_value() && core_.role() == raft::Role::kLeader &&
      !raft::IsSoleVoter(core_.configuration(), core_.id()) && !PLANTED(options_.mutants.lead_with_stalled_disk) &&
      loop_.Now() - step_begun_ >= 2 * options_.election_timeout) {
    LOG(WARNING) << "the log's disk has not responded for two election timeouts: this leader steps down";
    core_.StepDown();
  }
  ReviewWaiting();
  Turn();
  WatchTransfer();
  gate_.Tick();
  events_.on_tick();
  CountTicksWithoutLeader();
}

// With a pact, a race comes before the election.
void RaftDriver::CountTicksWithoutLeader() {
  const uint32_t election = CoreOptionsOf(options_).election_ticks;
  const uint32_t race = core_.configuration().pact != 0 ? 3 * election : 0;
  ticks_without_leader_ = core_.leader() != raft::kNobody ? 0 : ticks_without_leader_ + 1;
  if (ticks_without_leader_ == 3 * election + race && options_.on_leader_lost) options_.on_leader_lost();
  if (ticks_without_leader_ == 0 || ticks_without_leader_ > election + race)
    had_leader_lately_.store(ticks_without_leader_ == 0);
}

void RaftDriver::StopWrites() {
  TakeRest();
  writes_stopped_ = true;
  for (Request& request : TakeHeld()) request.proposal.done(api::ErrStopped());
  if (transfer_.has_value()) std::exchange(transfer_, std::nullopt)->done(api::ErrStopped());
  HandCallers();
}

// ---- outputs -------------------------------------------------------------------------------------------------------

void RaftDriver::Turn() {
  if (std::exchange(in_turn_, true)) return;  // an output caused an input, and the running turn will handle it
  ReportApplied();
  do {
    while (core_.HasOutput()) {
      Handle(core_.TakeOutput());
      ReportApplied();
    }
    if (!forwards_.empty()) SendForwards();
  } while (core_.HasOutput());
  if (core_.HasDeferred() && !std::exchange(learners_wait_, true))
    loop_.PostAfter(kLearnersWaitMax, [this] { SendDeferred(); });
  Publish();
  in_turn_ = false;
}

void RaftDriver::SendDeferred() {
  learners_wait_ = false;
  core_.SendDeferred();
  Turn();
}

void RaftDriver::Send(std::vector<raft::Message> messages) {
  if (!messages.empty() && !silent_) transport_.Send(std::move(messages));
}

// In the order that raft/output.h prescribes.
void RaftDriver::Handle(raft::Output output) {
  for (const raft::Entry& entry : output.append) {
    if (entry.type == raft::EntryType::kConfiguration) events_.on_configuration_appended(entry);
  }
  Send(std::move(output.send));
  if (output.step.has_value()) step_out_ = true;
  if (output.install.has_value()) {
    after_persist_ = std::move(output.send_after_persist);
    settling_.DropHeld();
    HandCallers();  // the snapshot may contain their entries
    events_.on_install(*output.step, output.hard_state, *output.install);
  } else if (output.step.has_value()) {
    after_persist_ = std::move(output.send_after_persist);
    step_begun_ = loop_.Now();
    step_since_ = step_begun_;
    log_.Write(*output.step, output.hard_state, std::move(output.append));
  }
  for (const raft::LogFetch& fetch : output.fetch) log_.Fetch(fetch);
  for (const raft::SnapshotToSend& wanted : output.snapshots) events_.on_snapshot_wanted(wanted);
  if (!output.apply.empty()) {
    handed_ = output.apply.back().index;
    const MonotonicTime now = loop_.Now();
    if (const std::optional<Duration> took = pace_.OnCommitted(handed_, now)) copy_pace_.OnCommit(*took, now);
    for (const raft::Entry& entry : output.apply) handed_bytes_ += entry.data.size();
    settling_.Apply(std::move(output.apply), std::exchange(fresh_, {}));
  }
  for (const raft::Read& read : output.reads) gate_.OnRead(read);
  for (const raft::ReadId id : output.reads_failed) gate_.OnReadFailed(id);
  if (output.role.has_value()) OnRole(*output.role);
}

// Tells the core how far apply has come, if it has advanced. While much is handed out, the applier reports after every
// turn, so that the core continues to hand out entries. Otherwise the next turn is early enough, and a write costs no
// extra wake-up.
void RaftDriver::ReportApplied() {
  const bool wanted = handed_bytes_ > options_.raft.apply_bytes_max / 2;
  if (wanted != applied_wanted_) {
    applied_wanted_ = wanted;
    applier_.WantApplied(wanted);
  }
  // An installed snapshot is ahead of what was handed out, until the core learns that it is installed.
  const raft::Index applied = std::min(applier_.applied(), handed_);
  if (applied <= core_.applied()) return;
  core_.Applied(applied);
  if (applied == handed_) handed_bytes_ = 0;
}

void RaftDriver::OnRole(const raft::RoleChange& change) {
  LOG(INFO) << "raft: term " << change.term.value << ", "
            << (change.leader == raft::kNobody ? "no leader" : "leader " + Hexadecimal(change.leader.value))
            << (change.role == raft::Role::kLeader ? " (this member)" : "");
  if (change.leader != raft::kNobody && change.leader.value != leader()) {
    metrics_.server_leader_changes_seen_total.Increment();
  }
  metrics_.server_has_leader.Set(change.leader == raft::kNobody ? 0 : 1);
  metrics_.server_is_leader.Set(change.role == raft::Role::kLeader ? 1 : 0);
  HandCallers();
  applier_.OnLeaderChanged();
  Publish();
  events_.on_role(change);
  if (change.leader != raft::kNobody) {
    ProposeHeld();
    gate_.Tick();
  }
  WatchTransfer();
}

void RaftDriver::Publish() {
  commit_.store(core_.commit().value, std::memory_order_relaxed);
  last_index_.store(core_.last_index().value, std::memory_order_relaxed);
  term_.store(core_.term().value, std::memory_order_relaxed);
  leader_.store(core_.leader().value, std::memory_order_relaxed);
  metrics_.server_proposals_committed_total.Set(static_cast<double>(core_.commit().value));
}

}  // namespace regent::server
