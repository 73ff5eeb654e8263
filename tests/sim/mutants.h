// Mutants (bugs planted for tests) by name: those of the node, and those of the store, which a wrapper adds. The
// checkers of the simulation must find all of them.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "server/base/planted/mutants.h"
#include "server/features/archive/archive_options.h"
#include "server/features/move/move_mutants.h"
#include "server/transport/peer/mutants.h"
#include "storage/state/state_machine.h"

namespace regent::sim {

struct StoreMutants {
  bool ranges_skipped_in_replay = false;     // a replay after a restart skips the range operations of transactions
  bool tombstone_lost_at_compacted = false;  // a compaction removes the delete at its own revision
  bool event_of_last_turn_again = false;     // the events of a turn start with the last event of the previous turn
  bool hash_of_revision_before = false;      // the hash for a revision covers the previous revision
  bool one_member_differs = false;           // the hash of one member is always another one
  bool zeroes_end_the_log = false;           // the log takes a zeroed sector for its end
  bool start_raises_auth_revision = false;
  bool snapshot_keeps_users = false;
  bool anonymous_is_root = false;  // a put without a login is applied as one of root
};

struct Mutants {
  server::NodeMutants node;
  StoreMutants store;
  server::PeerMutants peer;
  server::ArchiveMutants archive;
  server::MoveMutants move;
  bool undo_is_done_early = false;      // a running job is reported as done
  bool recovery_ignores_clock = false;  // the revision jumps by a fixed distance
  bool restore_ignores_clock = false;   // likewise
  bool restore_trusts_clock = false;    // a restore does not compare the clock with its source
  bool excuses_every_round = false;     // a bug of the checks: any fault may lose writes
};

// A mutant, and how a mode of the simulation finds it (canaries.h). canary_table.cc lists them.
struct Canary {
  const char* name;
  void (*plant)(Mutants& mutants);
  uint64_t seed;      // that found it last
  const char* check;  // a part of the message of the check that is meant to find it; * stands for any text
  std::array<std::string_view, 2>
      faults{};  // the kinds without which it has no effect. A search skips seeds without them
};

std::span<const Canary> CanariesOf(std::string_view mode);
// False: no mutant has this name.
bool Plant(std::string_view name, Mutants* mutants);

// Returns `machine` itself if no mutant of the store is set. Entries up to `known` were applied before the last
// restart.
std::unique_ptr<storage::StateMachine> Spoil(std::unique_ptr<storage::StateMachine> machine, StoreMutants mutants,
                                             raft::Index known);

}  // namespace regent::sim
