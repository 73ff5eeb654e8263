// The follower role: takes entries from the leader, forwards reads to it, and notices when it fails.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/message.h"
#include "raft/node.h"
#include "raft/reads.h"
#include "raft/types.h"

namespace regent::raft {

struct Follower {
  NodeId leader;                // kNobody: unknown in this term
  uint32_t silent_ticks = 0;    // since the last message of the leader or the last granted vote
  uint32_t patience_ticks = 0;  // campaign after this many silent ticks
  FollowerReads reads;
  bool suspects_leader = false;  // since its last message (Core::SuspectLeader)
  Index acknowledged{};          // the newest entry that it has promised to acknowledge in this term

  // True: no message of the leader for patience_ticks; the node should campaign.
  bool Tick(const Node& node);
  void LoseLeader(Node& node);  // sets the leader to unknown and fails the pending reads

  // True: ignore candidates, because the leader was heard within an election timeout (thesis, section 4.2.3).
  bool Sticky(const Node& node) const {
    return node.options.check_quorum && leader != kNobody && !suspects_leader &&
           silent_ticks < node.options.election_ticks;
  }

  void OnAppend(Node& node, NodeId from, AppendRequest request);
  void OnHeartbeat(Node& node, NodeId from, const Heartbeat& heartbeat);
  void OnInstallSnapshot(Node& node, NodeId from, const InstallSnapshot& snapshot);
  void OnReadIndexReply(Node& node, NodeId from, const ReadIndexReply& reply);
  void OnPeerGone(Node& node, NodeId peer);
  void Flush(Node& node);
};

}  // namespace regent::raft
