// One simulation run of a cluster: machines, the network between them, clients on every member, faults, and the
// checkers of workload.h and watch_client.h. They compare all members with one history: a result from one member must
// be visible on all others afterwards, all members must apply the same entries, and when the faults end, the cluster
// must work again.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "tests/sim/cluster_faults.h"
#include "tests/sim/healing_checker.h"
#include "tests/sim/membership_client.h"
#include "tests/sim/mutants.h"
#include "tests/sim/network.h"
#include "tests/sim/slow_applies.h"
#include "tests/sim/watch_client.h"
#include "tests/sim/workload.h"

namespace regent::sim {

struct ClusterRunOptions {
  uint64_t seed = 1;
  uint64_t operations = 2000;  // of all clients together
  size_t trace_lines = 0;      // how many of the last messages and faults to keep
  Mutants mutants;
};

struct ClusterCounters {
  WorkloadCounters work;
  WatchCounters watch;
  NetworkCounters network;
  uint64_t injected[kFaultKinds] = {};  // faults, by kind
  uint64_t clean_stops = 0, broken_disks = 0, leader_moves = 0;
  MembershipCounters membership;
  HealingCounters healing;
  SlowApplyCounters slow_applies;
  uint64_t second_lives = 0, recoveries = 0, left_behind = 0;
  uint64_t messages_checked = 0, hashes = 0;
  uint64_t terms = 0, snapshots = 0, entries = 0, virtual_seconds = 0, faults = 0;
};

struct ClusterResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  std::deque<std::string> trace;
  ClusterCounters counters;
};

ClusterResult RunCluster(const ClusterRunOptions& options);

}  // namespace regent::sim
