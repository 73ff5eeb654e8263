// What the cluster can survive, and whether it may change its voters now. Pure functions of a VotersView. They count
// the voters that are able, not those that are configured: a cluster of three voters with one of them lost is not
// highly available.
//
// During a joint change, the view's voters are the new ones.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "raft/types.h"
#include "server/base/planted/placement/mutants.h"
#include "server/healing/placement/choose.h"
#include "server/healing/placement/view.h"

namespace regent::server {

// How many more voters may fail: the number of able voters minus the majority. Negative: the quorum is lost. The
// cluster is highly available if the result is at least 1.
int FailureTolerance(const VotersView& view);

inline bool HasQuorum(const VotersView& view) { return FailureTolerance(view) >= 0; }

// Two able voters that do not hear each other, if the failure of one voter would therefore leave none that reaches a
// majority. nullopt: there are none, or the cluster survives no failure anyway.
std::optional<std::pair<raft::NodeId, raft::NodeId>> FindMissingLink(const VotersView& view);

// True if the quorum remains when this member stops now: one of the other able voters reaches a majority.
bool IsStoppable(const VotersView& view, raft::NodeId id);

// Zone → whether the quorum remains when the whole zone fails. Members without a zone are not listed.
std::map<std::string, bool> FindSurvivableZones(const VotersView& view);

enum class Block : uint8_t {
  kNone,
  kNoQuorum,     // no majority of today's voters is able
  kNoNewQuorum,  // no majority of the new voters is able, or they need a new leader and cannot elect one
  kFailure,      // a voter is not able, and the change does not raise the failure tolerance
};

// "" for kNone; otherwise a sentence for operators.
std::string_view Text(Block block);

struct Permission {
  Block blocked_by = Block::kNone;
  bool raises_tolerance = false;  // or avoids a broken link; such a change is exempt from rate limits

  bool granted() const { return blocked_by == Block::kNone; }
};

// Whether the cluster may change its voters to `choice` now. The caller checks that the choice differs from today's
// voters, that no change is in progress, and the rate limits.
Permission MayChange(const VotersView& view, const Choice& choice, const VotersMutants& mutants = {});

}  // namespace regent::server
