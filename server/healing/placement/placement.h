// Replica placement: chooses the nodes that hold a *copy* of the data. A *standby* is a member with a copy but without
// a vote, and a *spare* is a node without a copy. ChooseCopy is a pure function that returns one step: a spare becomes
// a standby, or a standby becomes a spare. choose.h then chooses the voters among the members.
//
// view.h has the states of a node. In short: *ready* is healthy for a while, *lost* is unhealthy for a while, and
// *gone* is lost for so long that the copy should be replaced. *Busy* is short of resources now (the opposite is
// *calm*), and *strained* is busy for minutes within the last day. *Drained* is excluded by an operator.
//
// The first rule that applies decides:
//
//   1. A copy is missing: the best spare gets a copy. A copy in progress counts as present. The copy of a member that
//      is lost but not gone, as during a reboot, also counts, unless the cluster needs a new voter.
//   2. The voters are about to change, or will change when a busy standby calms down: no step.
//   3. A broken network link between voters means that they may not survive a failure, and no standby could replace one
//      of them, even with a complete copy: the best spare gets a copy. The links of a spare are unknown, so several
//      spares may be tried, up to three copies beyond the wanted number.
//   4. There are too many copies: the worst standby gives up its copy, if the wanted number of copies is ready without
//      it. A standby with a broken link does not count as ready, but keeps its copy: as a spare, it would look healthy,
//      and get the copy back by rule 3 or 5.
//   5. All copies are ready, but moving one to a spare would spread them better over the zones (failure domains), or
//      would *relieve* a strained node of its copy: that spare gets a copy. Rules 2 and 4 then drop the old copy. No
//      further node is relieved while three relieved spares are calm: their load evidently came from the copy, and
//      would only move with it.
//
// To get a copy, a spare must be ready, have enough disk space and not be drained. Among those spares, the best has the
// fewest copies in its zone. Ties go to a spare that is not strained, then to one that is not busy, and then to the one
// with the smallest shortage of resources. The worst standby is the last in the same order.
//
// Copies cannot move for ever: each move by rule 5 lowers the sum of the squared numbers of copies in each zone, or
// else the number of strained copies.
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
  VotersView voters;               // all members, standbys included
  std::vector<MemberView> spares;  // for a spare, `able` means that it sends reports
  size_t copies_wanted = kMembersMax;
};

struct CopyChoice {
  // kMissing is rule 1, kLinks rule 3, and kSurplus rule 4. kZone and kPressure are the two cases of rule 5.
  enum class Why : uint8_t { kUnchanged, kMissing, kSurplus, kLinks, kZone, kPressure };
  Why why = Why::kUnchanged;
  raft::NodeId id;  // the node that changes its role: a standby for kSurplus, otherwise a spare
};

// Whether a copy is missing (rule 1). This also decides whether a joining node gets a copy. `mutants` are deliberate
// bugs for tests.
bool LacksCopy(const PlacementView& view, const VotersMutants& mutants = {});

CopyChoice ChooseCopy(const PlacementView& view, const VotersMutants& mutants = {});

// A sentence for operators, such as "n7 becomes a standby: a copy is missing"; "" if nothing changes.
std::string Describe(const CopyChoice& choice, const std::function<std::string(raft::NodeId)>& name);

// For each spare of the view, a text for operators that says why it gets no copy; "" for the chosen spare. `choice` is
// the result of ChooseCopy.
std::vector<std::string_view> WhyNoCopies(const PlacementView& view, const CopyChoice& choice);

}  // namespace regent::server
