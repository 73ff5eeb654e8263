// One self-healing cluster on machines whose data disks are mounted late, and whose cleanup scripts truncate or delete the log.
// Clients write all the time. It checks that
//   * after late mounts on one machine or on a majority, and after segments were lost below running members, the cluster becomes
//     whole without an operator and loses no write. Members that nobody could replace keep their IDs;
//   * whenever one sound store exists, the commands that the nodes advise bring the cluster back. The operator knows nothing
//     but their texts. The cluster then has all writes of the chosen store, and has raised its revision.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct UntidyCounters {
  uint64_t late_mounts = 0, hidden_repairs = 0, cleaned_running = 0, cleaned_stopped = 0;
  uint64_t recoveries = 0, recoveries_without_log = 0, interrupted_recoveries = 0, writes = 0;
  uint64_t rounds = 0, excused_rounds = 0;
};

struct UntidyResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  UntidyCounters counters;
};

UntidyResult RunUntidy(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
