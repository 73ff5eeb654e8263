// The internal state of a core: the node and its role. Included only by the implementation of the core and by tests.
#pragma once

#include <optional>
#include <variant>

#include "raft/candidate.h"
#include "raft/core.h"
#include "raft/follower.h"
#include "raft/leader.h"
#include "raft/node.h"

namespace regent::raft {

struct Core::State {
  Node node;
  std::variant<Follower, PreCandidate, Candidate, Leader> role;
  RoleChange reported;  // the last role change passed to the owner
  PlacedConfiguration reported_configuration;
  bool changed = false;           // an input has arrived since the last TakeOutput
  bool campaign_at_once = false;  // at start a sole voter does not wait for the election timeout

  Role CurrentRole() const { return static_cast<Role>(role.index()); }
  NodeId CurrentLeader() const;

  // Role changes. The pending reads of the old role fail.
  void BecomeFollower(Term term, NodeId leader);
  void Campaign();
  void BecomePreCandidate();
  enum class Reason : uint8_t { kTimeout, kLeadershipTransfer };
  void BecomeCandidate(Reason reason);
  void BecomeLeader();
  void LeaveRole();

  // Message handlers.
  void HeardLeader(NodeId leader);
  void OnPreVoteRequest(const Message& message, const PreVoteRequest& request);
  void OnPreVoteReply(const Message& message, const PreVoteReply& reply);
  void OnLowerTerm(const Message& message);
  void OnVoteRequest(NodeId from, const VoteRequest& request);
  void OnVoteReply(NodeId from, const VoteReply& reply);
  bool IgnoresCandidates() const;
  bool StoresVote() const;  // an election may be waiting for this node's disk
  void Dispatch(Message message);
};

}  // namespace regent::raft
