// One simulated site through a random series of recoveries and restores of one node, with correct clocks. The operator
// restores any earlier backup, and recovers on any member, also on a second one after the first recovery was lost. It checks
//   * that each acknowledged write has a higher revision than all earlier ones, so that no revision is used twice;
//   * that a restore is refused while the machine's clock is evidently wrong.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct RevisionCounters {
  uint64_t restores = 0, repeated_restores = 0, restores_after_recovery = 0, wrong_clocks = 0;
  uint64_t recoveries = 0, second_recoveries = 0, writes = 0;
};

struct RevisionResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  RevisionCounters counters;
};

RevisionResult RunRevisions(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
