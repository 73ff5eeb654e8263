// Runs many seeds of a mode, some of them twice, and judges what they have covered and excused.
#pragma once

#include <cstdint>
#include <ctime>
#include <functional>
#include <optional>
#include <string>

#include "tests/sim/mode.h"

namespace regent::sim {

// Fewer seeds are a replay or a smoke test, whose counters are not judged.
inline constexpr uint64_t kJudgedSeedsMin = 10;
// Up to this many seeds run while a counter is zero. The rarest events occur in one of about 70 seeds, so they are missing from
// 200 seeds in one run of twenty.
inline constexpr uint64_t kCoverageSeedsMax = 1000;

struct SeedPlan {
  Trial first;  // the later ones have the next seeds
  uint64_t seeds = 100;
  // Instead of `seeds`: until this CPU time is used. A slow machine then runs longer, because it needs kJudgedSeedsMin seeds and
  // the same coverage. REQUIRES: one job.
  std::optional<double> seconds;
  uint64_t jobs = 1;           // the processes that share the seeds
  bool needs_coverage = true;  // otherwise, counters may stay at zero, and no further seeds run
  std::string command;         // for replay lines
  std::function<double()> cpu_seconds = [] { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; };
};

// Returns the exit code. The last line of output is "sim: N passed, N failed".
int RunSeeds(const Mode& mode, const SeedPlan& plan);

}  // namespace regent::sim
