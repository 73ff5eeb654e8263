// The kinds of runs of sim_cluster that simulate whole machines, with their counters and their planted bugs.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "tests/sim/mutants.h"

namespace regent::sim {

inline constexpr uint64_t kCanarySeeds = 300;

struct SiteKind {
  std::string_view flag;
  // Searches for the canaries if there are any, and runs the seeds otherwise. Returns the exit code.
  int (*run)(const std::vector<std::string_view>& canaries, const Mutants& mutants, uint64_t seed, uint64_t seeds,
             uint64_t jobs);
  std::vector<std::string_view> (*mutants)();
};

const SiteKind* FindSiteKind(std::string_view flag);  // null: there is none

}  // namespace regent::sim
