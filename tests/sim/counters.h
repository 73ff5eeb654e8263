// The counters that the modes with a workload share.
#pragma once

#include "tests/sim/mode.h"
#include "tests/sim/watch_client.h"
#include "tests/sim/workload.h"

namespace regent::sim {

// The counters of the clients, followed by `more`.
Counters ClientCounters(const WorkloadCounters& work, const WatchCounters& watch, const Counters& more);

}  // namespace regent::sim
