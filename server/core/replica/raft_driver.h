// Owns the Raft core and carries out its outputs: durable steps go to the log, committed entries to the applier,
// messages to the transport, reads to the read gate. Accepts proposals from any thread.
//
// The path of a write on a single node:
//   any thread   Propose
//   raft loop    Core::Propose, output
//   log loop     one write, one sync
//   raft loop    Core::Persisted, output
//   apply loop   apply, answer
// Everything that arrives while the log syncs goes into the next step (group commit). New writes are taken only when
// the apply loop has begun with everything committed before. An earlier sync would not give earlier answers, and larger
// steps cost less. So there are at most as many syncs as turns of the apply loop, and each sync runs beside the turn
// before it. Where writes overlap, a leader also gathers them for a moment (batch_pace.h).
//
// A member that does not lead forwards its writes to the leader (peer_note.h). The answer comes with the entry, through
// its own log. Writes that find no leader, or one that is handing over, wait here until their deadline. Proposals says
// when a write is sent again.
//
// Owner: the raft loop. Propose, CloseIntake and the functions that return numbers may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "server/base/runtime/mailbox.h"
#include "server/core/replica/applier.h"
#include "server/core/replica/batch_pace.h"
#include "server/core/replica/copy_pace.h"
#include "server/core/replica/leader_watch.h"
#include "server/core/replica/log_driver.h"
#include "server/core/replica/node_options.h"
#include "server/core/replica/read_gate.h"
#include "server/core/replica/settling.h"
#include "server/core/replica/step_times.h"

namespace regent::server {

// `kind`: index of the alternative in WriteRequest. Changes of join tokens are made one after the other with those of the
// members, so that no token changes between the leader's check of a join and its entry.
bool IsMembershipChange(size_t kind);

// A client's request to change the members, received by this member or forwarded by another one.
struct MembershipRequest {
  std::string command;
  raft::NodeId from;  // the member to notify of a refusal; kNobody: `proposal` has the caller
  uint64_t sequence = 0;
  std::optional<Proposal> proposal = std::nullopt;
};

class RaftDriver {
 public:
  struct Request {
    std::string command;  // encoded, with the proposal's sequence
    Proposal proposal;
    bool raises_format = false;  // the only command that may be newer than the cluster's format (command_format.h)
  };

  struct Events {  // on the raft loop
    std::function<void(const raft::RoleChange&)> on_role;
    // The configuration takes effect now. No message of this turn has been sent yet.
    std::function<void(const raft::Entry&)> on_configuration_appended;
    std::function<void(MembershipRequest)> on_membership;  // while this member leads
    std::function<void(const raft::SnapshotToSend&)> on_snapshot_wanted;
    // Save the hard state, replace log and store with the snapshot, and then call OnInstalled.
    std::function<void(raft::StepId, std::optional<raft::HardState>, const raft::SnapshotToInstall&)> on_install;
    std::function<void()> on_tick;
  };

  RaftDriver(const NodeSeams& seams, const NodeOptions& options, raft::CoreStart start, const ShownBefore& shown,
             LogDriver& log, Applier& applier, ReadGate& gate, Events events);

  // Runs the first turn and starts the ticks. On the loop.
  void Start();

  // Takes the request, or leaves it unchanged and returns ErrTooManyRequests or ErrStopped.
  absl::Status Propose(Request& request);
  // From now on Propose returns ErrStopped.
  void CloseIntake() { intake_.Close(); }

  // All of the following run on the loop.
  void ProposeHere(Request request);
  void ProposeAgain(Proposal proposal);  // REQUIRES: it has a new sequence, and has kept its command
  void ProposeHeld();                    // tries the requests again that wait for a leader or a newer format
  bool ReadIndex(raft::ReadId id);
  void OnPersisted(raft::StepId step);
  void OnInstalled(raft::StepId step);
  void SnapshotReported(raft::NodeId peer, raft::Term term, bool sent, raft::Index index);
  void OnApplierTookAll();
  void OnFetched(const raft::LogFetch& fetch, raft::FetchResult result);
  void Step(raft::Message message);
  // While silent, this member neither campaigns, votes nor acknowledges entries, and ignores messages.
  void SetSilent(bool silent);
  // As in raft::Core. They take effect with the next turn.
  void SetFloor(raft::LogEnd floor);
  void SetHeldByAll(raft::Index index) { core_.SetHeldByAll(index); }
  void StepDown() { core_.StepDown(); }
  void LearnCommitted(raft::LogEnd entry) { core_.LearnCommitted(entry); }
  bool has_won() const { return core_.has_won(); }
  bool WouldLeadByWin() const { return !silent_ && core_.WouldLeadByWin(); }
  bool Contradicts(const raft::Message& message) const { return core_.Contradicts(message); }
  void OnReport(raft::NodeId from) { leader_watch_.AfterReport(from); }
  void Win(uint64_t pact);
  void PeerGone(raft::NodeId peer);
  void OnForwarded(raft::NodeId from, ForwardedWrites writes);
  void OnRefused(const WriteRefused& refused);
  // The other members, `rest`, have removed this one.
  void OnRemoved(std::vector<api::Member> rest);
  // `done` runs on this loop, with OK when `to` leads. Errors: ErrNotLeader, ErrBadLeaderTransferee,
  // ErrTimeoutLeaderTransfer.
  void TransferLeadership(raft::NodeId to, MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done);
  void Turn();
  // Proposes everything that was accepted before CloseIntake.
  void TakeRest();
  // Fails the writes that wait here, and those that come back later, with ErrStopped.
  void StopWrites();

  // If no change is possible now, returns false and leaves `request` unchanged. Otherwise the request travels with the
  // first entry of the change.
  bool ProposeConfiguration(raft::Configuration target, MembershipRequest& request);

  // Call it while there is no leader: the log's mark then records what is applied (settling.h).
  void Settle() { settling_.Settle(); }
  std::optional<raft::Index> final_index() const { return settling_.final_index(); }

  // True if the configuration names no other member, neither a voter nor a learner.
  bool Alone() const;
  raft::Role role() const { return core_.role(); }
  const raft::Configuration& configuration() const { return core_.configuration(); }  // the newest, committed or not
  bool step_outstanding() const { return step_out_; }
  Duration PaceCopy(uint64_t bytes) { return copy_pace_.OnPiece(bytes, role() == raft::Role::kLeader, loop_.Now()); }
  raft::Index configuration_index() const { return core_.configuration_index(); }
  std::vector<raft::PeerStatus> peers() const { return core_.peers(); }
  const raft::Entry* EntryAt(raft::Index index) const { return core_.EntryAt(index); }
  struct Position {
    raft::Index index;
    raft::Term term;  // of the entry; 0: unknown
  };
  Position persisted() const { return PositionOf(core_.persisted_index()); }  // the last entry that is durable here
  Position committed() const { return PositionOf(core_.commit()); }
  Position applied() const { return PositionOf(core_.applied()); }
  std::chrono::microseconds UsualStep() { return step_times_.Usual(loop_.Now()); }
  const StepTimes& step_times() const { return step_times_; }
  // How long the outstanding step has waited for a disk that has space. 0: there is none.
  Duration StepAge() const { return step_since_.has_value() ? loop_.Now() - *step_since_ : Duration::zero(); }

  uint64_t commit() const { return commit_.load(std::memory_order_relaxed); }
  uint64_t last_index() const { return last_index_.load(std::memory_order_relaxed); }
  uint64_t term() const { return term_.load(std::memory_order_relaxed); }
  uint64_t leader() const { return leader_.load(std::memory_order_relaxed); }
  bool had_leader_lately() const {
    return had_leader_lately_.load();
  }  // within an election timeout, or the time of a race

 private:
  void TakeIntake();
  void Gather();
  void ProposeGathered();
  void ProposeReceived(raft::NodeId from, ForwardedWrites writes);
  void Stamp(Request& request) const;
  void Fail(Request request, const absl::Status& why);
  void HandCallers();
  void Hold(Request request);
  std::vector<Request> TakeHeld();
  void SendForwards();
  void WatchTransfer();
  void GiveUpLeader();
  void Handle(raft::Output output);
  void Send(std::vector<raft::Message> messages);
  void SendDeferred();
  void OnRole(const raft::RoleChange& change);
  void ReportApplied();
  void ReviewWaiting();
  void Tick();
  void CountTicksWithoutLeader();
  void WatchHeartbeats();
  void Publish();
  Position PositionOf(raft::Index index) const { return {.index = index, .term = core_.TermAt(index)}; }

  Loop& loop_;
  const NodeOptions& options_;
  Metrics& metrics_;
  LogDriver& log_;
  Applier& applier_;
  ReadGate& gate_;
  Transport& transport_;
  const Events events_;

  Mailbox<Request> intake_;
  std::atomic<size_t> intake_bytes_{0};  // of the commands in intake_ and taken_
  std::atomic<uint64_t> commit_{0}, last_index_{0}, term_{0}, leader_{0};

  // Owned by the raft loop:
  raft::Core core_;
  LeaderWatch leader_watch_;
  Settling settling_;
  BatchPace pace_;
  CopyPace copy_pace_;
  Loop::TimerId gather_timer_ = Loop::TimerId::kNone;
  std::vector<std::pair<raft::NodeId, ForwardedWrites>> received_;  // gathered for the next batch, from other members
  std::vector<Request> taken_;                                      // likewise, from intake_
  std::vector<Request> held_;                                       // no leader can take them now
  size_t held_bytes_ = 0;                                           // of their commands
  std::vector<Request> forwards_;                                   // requests of this turn, to be sent to the leader
  std::vector<Proposal> fresh_;  // proposed, but their callers are not yet given to the applier
  std::vector<raft::Message> after_persist_;
  struct Transfer {
    raft::NodeId to;
    MonotonicTime deadline;
    absl::AnyInvocable<void(absl::Status)> done;
  };
  std::optional<Transfer> transfer_;
  MonotonicTime ticked_at_;
  std::optional<MonotonicTime> step_since_;  // start of the outstanding step, or the last tick on a full disk
  MonotonicTime step_begun_;                 // start of the newest step
  StepTimes step_times_;
  bool step_out_ = false;
  bool silent_ = false;
  bool writes_stopped_ = false;
  bool in_turn_ = false;
  bool intake_waits_ = false;  // for the applier; only OnApplierTookAll continues the intake
  bool applied_wanted_ = false;
  bool learners_wait_ = false;  // a timer will call SendDeferred
  size_t handed_bytes_ = 0;     // given to the applier since it last had nothing left to apply
  raft::Index handed_;          // the last entry given to the applier
  uint32_t ticks_without_leader_ = 0;
  std::atomic<bool> had_leader_lately_{false};
};

}  // namespace regent::server
