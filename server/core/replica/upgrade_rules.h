// Decides when the leader raises the cluster's command format (command_format.h). No node can return to the previous
// release after that, so the leader first lets the *rollback period* pass:
//  1. The period runs while all nodes respond and can read a newer format. It pauses while a node is silent.
//  2. Leaders measure it with their monotonic clocks, and save the sum now and then (storage/cluster/upgrade_record.h).
//     No wall clock takes part. A change of the leader loses the unsaved time, which only lengthens the period.
//  3. The period begins again when a node has gone back. The leader sees that when the node connects. If the node
//     that went back was the leader, the next leader infers it: each leader of a new release writes its term into the
//     record, so a term that is missing there had a leader of an old release, or one that failed at once.
//  4. An operator can hold the old format beyond the period, or finish the period early.
//  5. A cluster with a format below that of the previous release waits neither for the period nor for silent nodes. A
//     new store gets the leader's format, unless a node runs the previous release. Any other store gets the format of
//     the previous release, which every node that may connect can read. A hold still applies.
//
// All functions are pure.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "raft/types.h"
#include "server/base/runtime/loop.h"
#include "storage/cluster/upgrade_record.h"

namespace regent::server {

// What the leader knows. It has applied an entry of its own term.
struct UpgradeFacts {
  uint8_t format = 1;             // of the cluster
  uint8_t own = 1;                // the newest format that the leader reads
  std::vector<uint8_t> readable;  // the newest format of each node, with the leader; 0: the node is silent
  storage::UpgradeRecord record;
  raft::Term term;
  raft::Term previous_term;  // the last one before `term` that has an entry in the log
  Duration unsaved{0};       // the time that this leader has counted since its last save
  Duration period{0};

  uint8_t ReadableByAll() const;            // 0: a node is silent
  bool HasNodeBelow(uint8_t wanted) const;  // that responds
};

struct KeepFormat {
  bool operator==(const KeepFormat&) const = default;
};
struct RaiseFormat {
  uint8_t to = 0;
  bool operator==(const RaiseFormat&) const = default;
};
// UpgradeProgress: the leader saves it.
using UpgradeStep = std::variant<KeepFormat, storage::UpgradeProgress, RaiseFormat>;

// The lowest format that a node must read to work with a program that reads `own`. Tests play older programs, too.
uint8_t OldestFormatBeside(uint8_t own);

UpgradeStep NextUpgradeStep(const UpgradeFacts& facts);

// The part of the period that remains before the cluster adopts `format`, as far as it is saved. Ignores a hold.
Duration PeriodLeft(const storage::UpgradeRecord& record, uint8_t format, Duration period);

}  // namespace regent::server
