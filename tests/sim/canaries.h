// Checks that the simulation finds each mutant (a bug planted for tests).
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/mutants.h"

namespace regent::sim {

// Runs each mutant with up to `seeds` seeds, starting with `first`, until one run fails. Returns the exit code. The
// last line of output is "sim canaries: N passed, N failed". `run` returns the broken guarantee; a crash also counts as
// found. Each core tries one mutant at a time.
int RunCanaries(const std::vector<std::string_view>& names, uint64_t first, uint64_t seeds,
                const std::function<std::string(const Mutants&, uint64_t seed)>& run);

}  // namespace regent::sim
