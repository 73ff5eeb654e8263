// Majorities. During a joint change, a decision needs a majority of each half of the configuration.
//
// `winner` has won the configuration's pact, and is by itself a majority of the half with two voters. Any other majority of that
// half has both voters. So all quorums contain the one possible winner, and Raft's proof holds.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "raft/types.h"

namespace regent::raft {

bool IsVoter(const Configuration& configuration, NodeId id);  // in either half
bool IsSoleVoter(const Configuration& configuration, NodeId id);
bool IsAlone(const Configuration& configuration, NodeId id);      // the sole voter, without learners
NodeId PartnerOf(const Configuration& configuration, NodeId id);  // in its pact; kNobody: it has none

// The largest value that a quorum has reached. It yields the commit index from the nodes' match indexes, and the
// confirmed round of reads from the rounds they acknowledged. UINT64_MAX without voters.
uint64_t ReachedByQuorum(const Configuration& configuration, const std::function<uint64_t(NodeId)>& value_of,
                         NodeId winner = kNobody);

enum class VoteOutcome : uint8_t { kPending, kWon, kLost };

// Nodes that are missing in `votes` have not answered yet.
VoteOutcome CountVotes(const Configuration& configuration, const std::map<NodeId, bool>& votes,
                       NodeId winner = kNobody);

}  // namespace regent::raft
