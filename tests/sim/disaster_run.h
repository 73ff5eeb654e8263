// One simulated cluster through a series of disasters that end its history: restores and --force-new-cluster. Each time,
// the operator forgets some machines, which start with old data, another backup or none. It checks that
//   * the chosen members run and serve, with exactly the chosen data and their own writes;
//   * they and the forgotten ones never hear each other;
//   * members that a forced cluster has removed end, and acknowledge nothing.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct DisasterCounters {
  uint64_t restores = 0, repeated_restores = 0, lone_restores = 0, incomplete_restores = 0, forced = 0;
  uint64_t with_old_data = 0, with_other_backup = 0, empty_joined = 0, starts_refused = 0;
  uint64_t writes = 0;
};

struct DisasterResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  DisasterCounters counters;
};

DisasterResult RunDisasters(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
