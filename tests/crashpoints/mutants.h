// Planted bugs, each of which similar systems have had. The enumeration must detect every one of them with the check
// that is meant for it: a regression (RK-nn) or a named check.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/engine/engine.h"
#include "storage/log/log_store.h"
#include "tests/support/rocks_disk.h"

namespace regent::crashpoints {

enum class Mutant : uint8_t {
  kNone,
  kAcknowledgeBeforePersisted,
  kLogUnsynced,
  kRollUnsynced,
  kOpenUnsynced,
  kReleaseUnflushedLog,
  kTablesUnsynced,
  kManifestUnsynced,
  kStoreFolderUnsynced,
  kAppliedBeforeData,
  kAppliedBehindData,
  kRefusedNotCounted,
  kPurgeBeforeCompaction,
  kRevisionFromRows,
  kPurgeTakesDeletes,
  kBatchTorn,
  kAnswerOneAhead,
};

struct MutantFacts {
  Mutant mutant = Mutant::kNone;
  std::string_view name;
  std::string_view found_by;  // the mark of the check that must detect it; empty: any check
};
const std::vector<MutantFacts>& AllMutants();  // without kNone
std::optional<Mutant> FindMutant(std::string_view name);

storage::LogMutant LogMutantOf(Mutant mutant);
testing::DroppedSyncs DroppedSyncsOf(Mutant mutant);

// Wraps `engine` if the mutant is a bug of the store; otherwise returns it unchanged. `chance(n)` is true once in n
// calls on average.
std::shared_ptr<storage::Engine> Spoil(std::shared_ptr<storage::Engine> engine, Mutant mutant,
                                       std::function<bool(uint64_t)> chance);

}  // namespace regent::crashpoints
