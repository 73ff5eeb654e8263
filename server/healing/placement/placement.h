// Chooses the nodes that hold a copy of the data. ChooseCopy is a pure function that returns one step: a spare becomes a
// standby, or a standby becomes a spare. choose.h chooses the voters among the copies. The first rule that applies counts:
//
//   1. A copy is missing: the best spare gets one. Copies in progress count. So do members that are lost but not gone, as
//      during a reboot, unless the cluster needs a new voter.
//   2. The voters are about to change, or will when a busy standby calms down: no step.
//   3. A broken link makes the voters fragile, and no standby can change that, even when its copy is complete: the best spare
//      gets a copy. The links of a spare are unknown, so several may be tried, up to three copies beyond the wanted ones.
//   4. There are too many copies: the worst standby gives up its own, if all the wanted ones are ready without it. A standby with
//      a broken link neither counts nor leaves: as a spare, it would look sound, and get the copy back by rule 3 or 5.
//   5. All copies are ready, and a spare would replace one by rules 2 and 4, which spreads the copies better over the zones
//      or relieves a strained node: it gets a copy. Nobody is relieved while three spares are calm since they were relieved:
//      their load came from the copy, and would move with it.
//
// A spare must be ready, have room and not be drained. Then the number of copies in its zone counts, then whether it is busy
// or strained, then its shortage. The worst standby is found by the same order.
//
// Each round of rules 5, 2 and 4 lowers the sum of the squared numbers of copies in each zone, or else the number of strained
// copies. So an unchanged view leads to a stable one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/planted/placement/mutants.h"
#include "server/healing/placement/view.h"
#include "server/transport/messages/join_limits.h"

namespace regent::server {

struct PlacementView {
  VotersView voters;
  std::vector<MemberView> spares;  // `able`: it reports
  size_t copies_wanted = kMembersMax;
};

struct CopyChoice {
  enum class Why : uint8_t { kUnchanged, kMissing, kSurplus, kLinks, kZone, kPressure };
  Why why = Why::kUnchanged;
  raft::NodeId id;  // kSurplus: a standby; otherwise a spare
};

// Rule 1, also for a node that joins.
bool LacksCopy(const PlacementView& view, const VotersMutants& mutants = {});

CopyChoice ChooseCopy(const PlacementView& view, const VotersMutants& mutants = {});

// A sentence for operators, such as "n7 becomes a standby: a copy is missing"; "" if nothing changes.
std::string Describe(const CopyChoice& choice, const std::function<std::string(raft::NodeId)>& name);

// For each spare of the view, why it gets no copy; "" for the chosen one. `choice`: the result of ChooseCopy.
std::vector<std::string_view> WhyNoCopies(const PlacementView& view, const CopyChoice& choice);

}  // namespace regent::server
