// One node of a Raft cluster as a pure function of its inputs: no clock, thread, lock, file, socket or log output. One
// loop owns the core and makes all calls ("the owner" in these headers). Randomness comes from the seed in CoreStart.
//
// Usage: after any input, `while (core.HasOutput()) Handle(core.TakeOutput())`. See output.h for how to handle an
// Output.
//
// Guarantees, checked in tests after every step:
//   - A message that promises something (a vote, an acknowledgement, a new term) is sent only after the promise is
//     durable.
//   - The leader counts its own entries toward a quorum only after Persisted has reported them, even if it is the only
//     node.
//   - `apply` contains only entries that are committed and durable on this node, in order, without gaps or repetition.
//   - A read index comes only from a leader that has committed an entry of its own term, and only after a quorum has
//     confirmed its leadership since the read began.
//
// Source: the Raft paper (figure 2 and 8) and the thesis (sections 3, 4.2.1, 6.4, 9.6, 10.2.1).
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "raft/message.h"
#include "raft/options.h"
#include "raft/output.h"
#include "raft/proposal.h"
#include "raft/types.h"

namespace regent::raft {

class Core {
 public:
  explicit Core(CoreStart start, CoreOptions options = {}, CoreMutants mutants = {});
  ~Core();
  Core(Core&&) noexcept;

  // Time and network inputs.
  void Tick();
  void Step(Message message);
  // The connections to `peer` were closed. Ignored unless `term` is the current term. If `peer` is the leader, this
  // node no longer ignores candidates and soon campaigns itself. A false alarm is harmless: the other nodes still hear
  // from the leader and ignore the campaign. A leader treats the messages in flight to `peer` as lost.
  void PeerGone(NodeId peer, Term term);
  // A follower no longer ignores candidates, until its leader's next message.
  void SuspectLeader();
  bool suspects_leader() const;

  // A hint: all members have the entries up to here, so few of them need to stay in memory.
  void SetHeldByAll(Index index);

  // Defences against disks that lose what they have synced. With sound disks, neither changes the winner of an election.
  //
  // No log that ends below `floor` gets this node's vote, not even its own. The floor may fall again.
  void SetFloor(LogEnd floor);
  // The entry is committed, so its term has begun, and this node enters it. A follower that has the entry commits it.
  void LearnCommitted(LogEnd entry);
  // Whether the message names another entry in the place of a committed one. Step would end the process.
  bool Contradicts(const Message& message) const;

  // This node has won the pact (types.h), and counts as in quorum.h while that is in force. Without a leader, it campaigns at once. A
  // restart forgets the win. REQUIRES: no other node ever wins this pact.
  void Win(uint64_t pact);
  bool has_won() const;
  bool WouldLeadByWin() const;  // it may campaign, and a win would give it a quorum

  // Client requests. Appending is O(1) for each entry; TakeOutput combines all entries since the last call into few
  // messages and one durable step.
  // `origin`: the follower whose caller waits for the entry, if any. It learns of the commit without delay.
  ProposeResult Propose(Bytes data, NodeId origin = kNobody);
  // Appends the whole batch as consecutive entries, or nothing. Proposed names the last entry. Moves the data out of
  // `batch` only if the result is Proposed.
  ProposeResult ProposeBatch(std::span<Bytes> batch);
  // Only one change can be in progress. A change of voters takes two entries: the joint configuration, and the new
  // configuration, which the leader of that moment appends automatically. Proposed names the first entry. The change is
  // complete when configuration() is not joint and its entry is committed.
  ProposeResult ProposeConfiguration(ConfigurationChange change);
  // Asks the voter `to` to take over. It must first receive this node's whole log, so proposals are refused during the
  // transfer. The transfer is abandoned after an election timeout. Proposed means only that the transfer has started;
  // its index refers to no new entry. Output::role reports the new leader.
  ProposeResult TransferLeadership(NodeId to);
  NodeId transferee() const;  // kNobody: no transfer in progress
  // Gives up leadership, for example because the disk does not respond. The other nodes then miss the heartbeats and
  // elect a new leader.
  void StepDown();
  // Requests an index at which a linearizable read may run. False: refused, because no leader is known or reads_max is
  // reached. Otherwise `id` appears later in Output::reads or Output::reads_failed.
  bool ReadIndex(ReadId id);

  // With defers_for_learners, a leader keeps back the entries and commit indexes for learners on which no caller has waited for an
  // election timeout, so that they receive, sync and apply larger batches. The owner must call SendDeferred soon after
  // HasDeferred has turned true.
  bool HasDeferred() const;
  void SendDeferred();

  bool HasOutput() const;
  Output TakeOutput();  // may be empty

  // The owner reports the results of an Output (see output.h).
  void Persisted(StepId step);
  void Applied(Index through);
  void Fetched(const LogFetch& fetch, FetchResult result);
  void Installed(StepId step);
  void InstallFailed(StepId step);
  void SnapshotReported(NodeId peer, Term term, bool sent, Index index);

  NodeId id() const;
  Term term() const;
  Role role() const;
  NodeId leader() const;  // kNobody: unknown
  Index commit() const;
  Index last_index() const;
  Index persisted_index() const;
  Term TermAt(Index index) const;           // of this node's entry; 0: not in its log, or known only on disk
  const Entry* EntryAt(Index index) const;  // null: not in memory. Valid until the next call that is not const
  Index applied() const;
  const Configuration& configuration() const;  // the newest one in the log
  Index configuration_index() const;
  std::vector<PeerStatus> peers() const;  // empty unless this node is the leader

  // For the implementation of the core and for tests.
  struct State;
  const State& state() const { return *state_; }

 private:
  std::unique_ptr<State> state_;
};

}  // namespace regent::raft
