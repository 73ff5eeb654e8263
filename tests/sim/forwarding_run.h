// A site whose every node has clients without another endpoint (node_client.h). One machine after the other has a hung disk, loses
// power, is killed or loses a link. The quorum always stays, but the next fault may come while members still forward.
// The restart of a node that changes its role counts as a fault of its own machine.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mutants.h"
#include "tests/sim/node_client.h"

namespace regent::sim {

struct ForwardingCounters {
  NodeClientCounters clients;
  uint64_t hiccups = 0, hangs = 0, power_losses = 0, kills = 0, cuts = 0, promotions = 0;
};

struct ForwardingResult {
  std::string broken;  // the first broken guarantee; empty: none
  uint64_t trace_hash = 0;
  ForwardingCounters counters;
};

ForwardingResult RunForwarding(uint64_t seed, const Mutants& mutants);

}  // namespace regent::sim
