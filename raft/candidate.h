// The two candidate roles. A pre-candidate asks the voters whether it would win an election. It does not start a new
// term, and the answers bind nobody (thesis, section 9.6), so a node that returns from a partition does not depose a
// working leader. A candidate requests votes in a new term. Its own vote counts only when it is durable, like any other
// vote.
#pragma once

#include <cstdint>
#include <map>

#include "raft/node.h"
#include "raft/quorum.h"
#include "raft/types.h"

namespace regent::raft {

struct PreCandidate {
  std::map<NodeId, bool> votes;
  uint32_t ticks = 0;
  uint32_t patience_ticks = 0;  // campaign again after this many ticks
  // The votes, not pre-votes, that this node received as a candidate in the current term before it timed out; empty if it
  // was no candidate. A voter answers only when its vote is durable, which may take longer than an election timeout. Such
  // late votes are added here, and a quorum of them still makes this node the leader of the term.
  std::map<NodeId, bool> real_votes;

  // Asks all voters that have not answered. A voter that believes in a leader does not answer, and when a leader fails,
  // some voters notice it later than others. So the question is repeated after 1, 2, 4, 8 … ticks.
  void Ask(Node& node);
  VoteOutcome OnReply(const Node& node, NodeId from, bool granted);
};

struct Candidate {
  std::map<NodeId, bool> votes;
  uint32_t ticks = 0;
  uint32_t patience_ticks = 0;
  bool leadership_transfer = false;  // the leader requested this campaign

  void Ask(Node& node);
  VoteOutcome OnReply(const Node& node, NodeId from, bool granted);
  VoteOutcome OnPersisted(const Node& node);
};

}  // namespace regent::raft
