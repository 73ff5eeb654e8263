// One self-healing cluster through a series of faults that nobody attends to: damaged stores and logs, lost data, disks that go back in
// time, data that differs, full disks, changed and slow networks, namesakes and power failures. Clients write all the time;
// with even seeds, they also enable authentication and change users.
// It checks that
//   * 60 seconds after each cause is gone, all machines serve, the cluster is highly available and no alarm is left;
//   * no acknowledged write is lost, and all members apply the same entries with the same decisions;
//   * no member gives up sound data, and no copy of a running member gets its place;
//   * a loss that nobody could prevent is reported, raises the revision, and leaves the only copy of the writes untouched.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct RepairCounters {
  uint64_t damaged_stores = 0, copies = 0, damaged_logs = 0, lost_disks = 0, new_ids = 0, rollbacks = 0, losses = 0,
           differences = 0;
  uint64_t ties = 0, full_disks = 0, alarms = 0, network_faults = 0, namesakes = 0, clones_refused = 0, writes = 0;
  uint64_t permitted = 0, denied = 0, rounds = 0;
};

struct RepairResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  RepairCounters counters;
};

RepairResult RunRepairs(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
