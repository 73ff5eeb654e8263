// Checks that the simulation finds each planted bug with the check that is meant for it.
//
// A seed finds a bug if its first failure is that check, and if the seed passes without the bug. Any other failure, and any crash,
// proves nothing about the check. The recorded seed runs first. When a change of the server or the simulation makes that seed miss
// the bug, a search prints the seed to record instead.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "tests/sim/mode.h"

namespace regent::sim {

struct CanarySearch {
  Trial first;           // the later ones have the next seeds
  uint64_t seeds = 300;  // for each bug, not counting those that cannot draw its faults
  std::string command;   // for replay lines
};

// Returns the exit code. The last line of output is "sim canaries: N passed, N failed". A seed that fails without a planted bug has
// found a real one, and counts as a failure of its own.
int RunCanaries(const Mode& mode, std::span<const Canary> canaries, const CanarySearch& search);

}  // namespace regent::sim
