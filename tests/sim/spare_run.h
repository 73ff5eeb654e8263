// A self-healing cluster with more machines than copies. Machines die for good, reboot, are cut off and come under pressure,
// and the number of standbys changes. Clients write through members and spares. It checks that
//   * after each fault, the cluster has exactly the wanted copies, every other machine is a spare, and nothing changes any more;
//   * no acknowledged write is lost;
//   * a machine with too little disk space never gets a copy;
//   * a standby gives up its data only while the wanted number of other copies is in sync;
//   * a short peak moves nothing, lasting pressure moves the vote and the copy, and a load that follows the copy stops moving.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct SpareCounters {
  uint64_t copies_made = 0, copies_dropped = 0, deaths = 0, reboots = 0, cuts = 0, settings = 0;
  uint64_t peaks = 0, strains = 0, small_disks = 0, writes = 0;
};

struct SpareResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  SpareCounters counters;
};

SpareResult RunSpares(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
