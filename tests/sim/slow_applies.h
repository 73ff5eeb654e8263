// Leases beside a slow apply, in a cluster without other faults. The apply loops of random members stop for several TTLs, with
// writes waiting for them. Meanwhile:
//
//   * every renewal of a living lease is answered promptly, through any member, and the lease lives on;
//   * a lease whose revocation one member has acknowledged is not renewed, although the leader may not have applied that.
#pragma once

#include <cstdint>
#include <random>
#include <vector>

#include "tests/sim/healing_checker.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/truth.h"

namespace regent::sim {

struct SlowApplyCounters {
  uint64_t renewals = 0, renewals_of_revoked = 0;
};

void CheckLeasesBesideSlowApply(const std::vector<HealingChecker::Member>& members, Scheduler& scheduler,
                                std::mt19937_64& random, Verdict& verdict, SlowApplyCounters& counters);

}  // namespace regent::sim
