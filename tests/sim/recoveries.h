// Recoveries of a lost quorum with `regent recover`, in two forms:
//
//   * All machines but one are lost for good, and the remaining one continues. No acknowledged write may be lost, because
//     it has the most up-to-date log.
//   * A member is recovered on the small side of a partition, while the others continue. From then on, it refuses them. No
//     member may give up acknowledged entries that the recovered side lacks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tests/sim/healing_checker.h"
#include "tests/sim/machine.h"
#include "tests/sim/truth.h"

namespace regent::sim {

class Recoveries {
 public:
  using Member = HealingChecker::Member;

  Recoveries(const Truth& truth, Verdict& verdict) : truth_(truth), verdict_(verdict) {}

  // The member that may continue alone. nullopt: a disk is failing, or entries were acknowledged that no member here has.
  // REQUIRES: no other member is down, because it might have a newer log.
  std::optional<Member> ChooseSurvivor(const std::vector<Member>& running) const;

  // This member's data is recovered on the other side of a partition; the simulation does not run that side.
  void RecoverElsewhere(const Member& member);
  // The side that was recovered last refuses the members. Call it every half second.
  void RefuseAll(const std::vector<Member>& running) const;
  // The member wants to join the side of `by`, which has refused it, and would lose its data.
  void OnLeftBehind(const Member& member, raft::NodeId by) const;

 private:
  const Truth& truth_;
  Verdict& verdict_;
  std::vector<raft::LogEnd> elsewhere_;  // the last entry of each recovered side
};

}  // namespace regent::sim
