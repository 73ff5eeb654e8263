// Chooses the members that should vote. Choose() is a pure function: it has no clock, no randomness and no unordered
// container, so the controller, the status and the tests agree on its result. MayChange (availability.h) decides
// whether the cluster may change to that set now. view.h defines able, ready, lost, slow, busy, strained and drained members. Standbys
// are members that do not vote.
//
// Number of voters: the largest odd number up to `voters_max` and up to the number of eligible members. Members that do
// not respond count too, so a failure never lowers it.
//
// Eligible: today's voters, and standbys that are ready. Drained members are eligible, because a forgotten drain must
// not cost the quorum.
//
// Majority rule: today's able voters must be a majority of the new set. Otherwise, a joint change whose new voters fail
// at once could never commit, although all old voters are healthy. Growth from a single voter is exempt. If no set of
// the right size meets the rule, the set grows in steps: the size is reduced by two until one does, but not below
// today's number. If still none does, too few voters are able, and today's voters stay.
//
// Broken links: a set is fragile if the failure of one voter can leave no other that has links to a majority. The majority rule
// may allow no sound set at once, so a fragile set is the better, the fewer of its members must be replaced to get a sound one.
//
// Choose returns the set that is smallest in the order of the enum Row. For an unchanged view, at most three changes
// lead to a stable set, or four in clusters of more than 7 members (tests/server/healing/placement). Broken links may add two.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"
#include "server/base/planted/placement/mutants.h"
#include "server/healing/placement/view.h"

namespace regent::server {

// Today's voters and ready standbys beyond this number are not compared, because the number of sets doubles with each.
inline constexpr size_t kCandidatesMax = 15;

// The criteria for comparing sets of voters, the most important one first. Less is better in each.
enum class Row : uint8_t {
  kLost,       // lost members
  kDrained,    // drained members, and those whose data differs
  kLinks,      // the set is fragile
  kZone,       // voters in one zone beyond a minority: any zone may fail if the distribution over zones allows it
  kSlow,       // slow members
  kPressure,   // strained members, and busy ones that do not vote today: a short peak moves no vote
  kNewVoters,  // members that do not vote today: no change without a reason
  kLeader,     // changes of the leader
  kStep,       // time to make a write durable, in powers of two; unknown times come last
  kShortage,   // of disk space, memory and time
  kIds,        // ids, so that the result is always the same
};

// Why a choice differs from today's voters.
enum class Why : uint8_t { kUnchanged, kMoreVoters, kFewerVoters, kLost, kDrained, kLinks, kZone, kSlow, kPressure };

struct Choice {
  std::vector<raft::NodeId> voters;  // ascending
  Why why = Why::kUnchanged;
};

Choice Choose(const VotersView& view, const VotersMutants& mutants = {});

// A short name for metrics and JSON, such as "lost".
std::string_view Name(Why why);

// A sentence for operators, such as "n4 replaces n2 (lost)"; "" if the voters stay the same. `name` returns a member's
// name. `view` is the one that led to the choice.
std::string Describe(const VotersView& view, const Choice& choice,
                     const std::function<std::string(raft::NodeId)>& name);

// Why Choose leaves a member out.
enum class WhyNot : uint8_t {
  kChosen,  // it does not
  // The first row in which the best set with this member is worse than the chosen one.
  kLost,
  kDrained,
  kLinks,
  kZone,
  kSlow,
  kPressure,
  kEnoughVoters,
  kLeader,
  kStep,
  kShortage,
  kIds,
  // No set with this member is possible.
  kUnknown,
  kNotStarted,
  kNotReady,
  kMajorityRule,
  kNotCompared,  // there are more than kCandidatesMax candidates
  kDiffers,      // as kDrained, because its data differs
};

WhyNot FindWhyNot(const VotersView& view, raft::NodeId id);

// The end of a sentence that begins with "n5 does not vote: "; for kChosen, the text is "".
std::string_view Text(WhyNot why);

}  // namespace regent::server
