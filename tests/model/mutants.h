// Mutants: each one wraps the real state machine and adds a bug that similar stores have had. The model test must find
// all of them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/state/state_machine.h"

namespace regent::model {

enum class Mutant : uint8_t {
  kNone,
  kDroppedEvent,        // a read of past events omits one
  kCountAtOldRevision,  // counts one key too many, only at past revisions
  kWrongPrevious,       // an event contains the new version as the previous one
  kWriteLostAtRestart,  // the replay after a crash loses a write
  kLeaseForgetsKey,     // a lease with several keys loses one
  kPurgeTakesLiveRow,   // the purge deletes a version that is still visible
  kSizeKeepsDeadBytes,  // a compaction does not reduce the logical size
  kMoreAtExactLimit,    // sets `more` although the result fits the limit exactly
  kAlarmLostAtRestart,  // alarms are lost in a crash
  kQuotaIgnored,        // a write above the quota is not reported as such
  kExpiryDropsLease,    // an expiry skips its last lease
  kNegativeLeaseId,     // the replay changes a negative lease id
  kTombstoneCompacted,  // a compaction removes the delete at its own revision
  kStaleReadBuffer,     // after a transaction that puts and deletes a key, reads are stale
  kRangesSkipped,       // the replay skips the range operations of transactions
};

struct MutantName {
  Mutant mutant;
  std::string_view name;
};
const std::vector<MutantName>& AllMutants();  // without kNone
std::optional<Mutant> FindMutant(std::string_view name);

enum class Start : uint8_t { kFresh, kAfterCrash };

// Returns `machine` itself for kNone. `engine` is the engine of `machine`.
std::unique_ptr<storage::StateMachine> Spoil(std::unique_ptr<storage::StateMachine> machine,
                                             std::shared_ptr<storage::Engine> engine, Mutant mutant, Start start);

}  // namespace regent::model
