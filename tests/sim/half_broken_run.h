// A site in which one machine after the other half breaks: a loop of its member is slow, stutters or hangs, a read of its disk hangs,
// or its links lose large messages. From 10 seconds after that:
//   * each node takes a put of 5 kB, or says that it is not ready;
//   * if only one link is broken, each node soon takes such a put;
//   * if a member has said "highly available" for 10 seconds, any one machine can lose power, and writes go on.
// At times all disks are equally slow. Then neither the leader nor the voters change.
//
// At last, random links between the members break:
//   * high availability returns if three members reach each other, and one of them is a voter that reaches another voter;
//   * after one broken link, that takes at most 20 seconds and two changes of the voters, and no put on a voter waits over 3 seconds.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"

namespace regent::sim {

struct HalfBrokenCounters {
  uint64_t slow = 0, stutters = 0, hangs = 0, hung_reads = 0, small_links = 0, all_slow = 0;
  uint64_t served = 0, not_ready = 0;  // the puts that were evaluated
  uint64_t power_losses = 0;           // beside a fault
};

struct HalfBrokenResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  HalfBrokenCounters counters;
};

HalfBrokenResult RunHalfBroken(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
