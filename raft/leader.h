// The leader role: appends proposals, replicates them, commits entries that a quorum holds, and confirms its leadership
// for reads.
//
// Inputs only change state. Flush then creates the messages to the other nodes, once for all inputs since the last
// Output.
//
// Under load, messages are saved in three ways:
//   * New entries wait for each other while both this node and the follower are busy with earlier ones. They leave when either
//     is done, or with any other append.
//   * While further entries are uncommitted, a later append announces the commit index, unless a caller on that follower waits
//     for it. The next commit or heartbeat ends that delay.
//   * A learner without callers gets its appends only when the owner asks for it (Core::HasDeferred).
//
// Configuration changes: a configuration, and the nodes in it, take effect when its entry is appended. When a joint
// entry is committed, Flush appends the entry that ends the joint configuration, even if an earlier leader appended the
// joint one. Removed nodes still receive entries until that second entry is committed, so they usually learn of their
// removal. A leader that is itself removed then asks the most up-to-date voter to campaign, and steps down.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "raft/message.h"
#include "raft/node.h"
#include "raft/output.h"
#include "raft/progress.h"
#include "raft/proposal.h"
#include "raft/reads.h"
#include "raft/types.h"

namespace regent::raft {

class Leader {
 public:
  // Begins the term by appending an empty entry (the no-op): only entries of the own term can be committed by counting.
  explicit Leader(Node& node);

  // False: no quorum has responded for an election timeout, and the leader must step down (thesis, section 6.2).
  [[nodiscard]] bool Tick(Node& node);

  // False: uncommitted_bytes_max is reached. When nothing is uncommitted, a batch of any size is accepted.
  [[nodiscard]] bool Append(Node& node, std::span<Bytes> batch);
  // nullopt: success, the first entry of the change is appended.
  [[nodiscard]] std::optional<Refused::Reason> Change(Node& node, const ConfigurationChange& change);
  [[nodiscard]] std::optional<Refused::Reason> Transfer(const Node& node, NodeId to);
  NodeId transferee() const { return transfer_ ? transfer_->to : kNobody; }
  // True if the committed configuration has no vote for this node; it must then step down.
  bool IsOut(const Node& node) const;
  void HandOver(Node& node);  // before stepping down, asks the most up-to-date voter to campaign

  // False: reads_max is reached.
  [[nodiscard]] bool AddRead(Node& node, LeaderReads::Origin origin);

  void OnAppendAccepted(Node& node, NodeId from, const AppendAccepted& reply);
  void OnAppendRejected(Node& node, NodeId from, const AppendRejected& reply);
  void OnHeartbeatReply(Node& node, NodeId from, const HeartbeatReply& reply);
  void OnFetched(Node& node, const LogFetch& fetch, FetchResult result);
  void OnSnapshotReported(NodeId peer, bool sent, Index index);
  void OnPeerGone(NodeId peer);
  void OnAwaited(const Node& node, NodeId peer, Index index);  // see Progress::awaited

  // Commits the entries that a quorum holds. Also called when local entries have become durable.
  void AdvanceCommit(Node& node);
  void ConfirmReads(Node& node);  // those that a quorum has confirmed
  void Flush(Node& node);
  bool has_deferred() const { return has_deferred_; }  // as of the last Flush
  void SendDeferred(Node& node);
  std::vector<ReadId> FailReads() { return reads_.FailAll(); }

  const std::map<NodeId, Progress>& peers() const { return peers_; }
  Index first_of_term() const { return first_of_term_; }
  uint64_t uncommitted_bytes() const { return uncommitted_bytes_; }

 private:
  struct Transferring {
    NodeId to;
    uint32_t ticks = 0;
    bool asked = false;  // TimeoutNow was sent in the current tick
  };

  bool ConfigurationSettled(const Node& node) const;
  void AppendConfiguration(Node& node, const ConfigurationEntry& entry);
  void AddPeers(const Node& node, Index next);
  void AdvanceConfiguration(Node& node);
  void DropPeers(const Node& node);
  void TickTransfer(const Node& node);
  void AskTransferee(Node& node);
  void SendAppends(Node& node, NodeId to, Progress& peer);
  // False: nothing can be sent at the moment.
  bool SendOne(Node& node, NodeId to, Progress& peer);
  void SendEmpty(Node& node, NodeId to, Progress& peer);
  void FetchFor(Node& node, NodeId to, Progress& peer);
  void NeedSnapshot(Node& node, NodeId to, Progress& peer);
  void SendHeartbeat(Node& node, NodeId to, const Progress& peer);
  bool HeardQuorum(Node& node);
  void FlushReads(Node& node);
  void Answer(Node& node, const std::vector<LeaderReads::Confirmed>& confirmed);

  std::map<NodeId, Progress> peers_;  // the other nodes of all configurations that may be in force
  std::optional<Transferring> transfer_;
  LeaderReads reads_;
  Index first_of_term_;
  uint64_t uncommitted_bytes_ = 0;  // data of this term's uncommitted entries
  uint32_t heartbeat_ticks_ = 0;
  uint32_t quorum_ticks_ = 0;
  bool has_deferred_ = false;
};

}  // namespace regent::raft
