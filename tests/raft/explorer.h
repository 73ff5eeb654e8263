// The explorer runs a cluster of cores through random schedules of all possible events, and checks the invariants after
// every step. At the end, faults stop and the cluster must make progress.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "raft/options.h"

namespace regent::raft {

// How often each event happened, by name. A run without an event proves nothing about it.
using Coverage = std::map<std::string, uint64_t>;

struct ExploreOptions {
  uint64_t seed = 1;
  uint32_t steps = 400;
  CoreMutants mutants;
  bool with_pacts = false;  // two or three nodes, of which two begin with a pact
  bool demand_progress = true;
  bool trace = false;  // prints every step to standard output
};

// The violations found; empty: none.
std::vector<std::string> Explore(const ExploreOptions& options, Coverage& coverage);

}  // namespace regent::raft
