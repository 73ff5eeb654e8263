// A random walk through live moves: the production rules act on a model of the source and on a log without Raft.
//
// Two leaders act at once, on outdated states and surveys. Their calls and proposals arrive late, twice or never. Members route
// reads by any past state. The operator switches, goes back, cancels, restores only some members, and restores the files
// of cancelled attempts.
//
// After each event:
//   * At most one side accepts writes, and that side has all acknowledged ones.
//   * A read shows every write that was acknowledged before it began.
//   * The cluster serves with all users that the source had when the switch began.
// At the end the faults stop, and then one side must accept writes.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "server/features/move/move_mutants.h"

namespace regent::server {

using WalkCounters = std::map<std::string, uint64_t>;

// Returns the first violation; empty if there is none.
std::string WalkThroughMoves(uint64_t seed, const MoveMutants& mutants, WalkCounters& counters);

}  // namespace regent::server
