// A mode is one kind of simulation, such as `sim_cluster --site`: how a seed runs, and what many seeds must show together.
// seeds.h runs a mode on new seeds, canaries.h on its planted bugs, and program.h chooses between them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/mutants.h"

namespace regent::sim {

using Counters = std::vector<std::pair<std::string, uint64_t>>;

// The input of one run. The same input gives the same run.
struct Trial {
  uint64_t seed = 1;
  uint64_t operations = 0;  // only for the modes with a workload
  size_t trace_lines = 0;   // of a failed cluster
  Mutants mutants;
};

struct Outcome {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  Counters counters;    // the same names for every seed
  std::string vacuous;  // why the run tested nothing; empty: it was valid
};

// The manual permits a loss of writes after some faults, and the checks then excuse the round's history. A simulation that excuses
// most rounds finds nothing, so the counter of such rounds has a maximum, as a share of the counter "rounds".
struct ExcuseLimit {
  std::string counter;
  int percent_max = 0;
};

struct Mode {
  std::string_view name;  // its flag without the dashes
  std::function<Outcome(const Trial&)> run;
  std::vector<ExcuseLimit> excuses;
  uint64_t operations = 0;     // the default; 0: the mode has no workload
  uint64_t twice_one_in = 20;  // one seed in this many runs twice, and the traces must be equal
  // Whether a seed can draw this kind of fault. It is required if a canary of the mode names faults.
  std::function<bool(uint64_t seed, std::string_view fault)> draws;
};

// The command that repeats a seed, if `command` selects the mode.
inline std::string ReplayLine(const std::string& command, uint64_t seed) {
  return "  replay: " + command + " --seed " + std::to_string(seed) + " --seeds 1\n";
}

}  // namespace regent::sim
