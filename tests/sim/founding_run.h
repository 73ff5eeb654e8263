// Machines that start from one cluster file (server/startup/start/founding.h). They boot in any order, lose their power at
// any call to the disk, lose their links, mount their disks late, and are reinstalled. It checks that
//   * no machine starts in one cluster while another machine has the data or the member file of another cluster;
//   * without reinstalls, the site becomes whole without an operator, has the file's settings, and loses no write;
//   * a reinstalled machine joins again by itself. If all but one are reinstalled, they wait and name the last machine,
//     and join when that has recovered the cluster.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct FoundingCounters {
  uint64_t clusters = 0, further_clusters = 0, power_losses = 0, late_mounts = 0, reinstalls = 0, stuck_sites = 0,
           writes = 0, late_founders_that_ran = 0;
};

struct FoundingResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  FoundingCounters counters;
};

FoundingResult RunFounding(uint64_t seed, const Mutants& mutants);

// The first machine loses its power at this call to a disk, and its data disk is then mounted late. No other fault occurs.
// After kCallsOfFounding calls, the machine has started in its new cluster.
inline constexpr uint64_t kCallsOfFounding = 115;
FoundingResult RunFoundingWithLateDisk(uint64_t calls);

}  // namespace regent::sim
