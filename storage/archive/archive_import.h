// The last step of a point-in-time restore: fills a new store with one past state from the archive, which is the
// cluster's continuous backup in a bucket. A caller lists the archive, chooses the state, and imports that state:
//
//   catalog = ReadCatalog(bucket, key);
//   plan = PlanRestore({bucket, key}, *catalog, {.revision = 7});
//   ImportArchive({bucket, key}, *plan, {files, path}, engine, version);
//
// The store gets the live keys, their leases and the users, but no history. So it is compacted at the revision after the
// restored one, where a watch misses no event. The same archive objects give the same store on every member. DetachStore
// (storage/state/detached_store.h) then gives the store its settings, and a revision that no client has seen.
//
// The whole import counts as the Raft log entry kImportedIndex (storage/state/detached_store.h). After an error, the
// store is useless.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/archive/replay.h"
#include "storage/engine/engine.h"

namespace regent::storage {

// The TTL for a restored key's lease if the lease had ended before the archive could record its TTL.
inline constexpr int64_t kLostLeaseSeconds = 60;

struct ImportedArchive {
  SettingMap settings;                // the ArchivedSettings of the restored moment
  uint64_t keys = 0;                  // the number of imported keys
  std::vector<std::string> warnings;  // for the operator, in addition to RestorePlan::warnings
};

// Downloads the state that `plan` describes, and writes it into the empty `engine`. `version` is that of this program, which
// the store records with its command format. Errors: those of ReplayArchive (replay.h). ResourceExhausted: the engine's disk
// would become full.
absl::StatusOr<ImportedArchive> ImportArchive(const ArchiveSource& source, const RestorePlan& plan,
                                              const ScratchFile& scratch, Engine& engine, const std::string& version);

}  // namespace regent::storage
