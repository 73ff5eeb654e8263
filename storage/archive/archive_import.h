// The last step of a point-in-time restore: fills a new store with one past state from the archive, which is the
// cluster's continuous backup in a bucket. A caller lists the archive, chooses the state, and imports that state:
//
//   catalog = ReadCatalog(bucket, key);
//   plan = PlanRestore({bucket, key}, *catalog, {.revision = 7});
//   ImportArchive({bucket, key}, *plan, {files, path}, engine, {});
//
// The store gets the live keys, their leases, the users and the settings, but no history. Clients may have cached
// data from revisions after the restored one, and would not notice that this data is gone. So the store's revision is
// raised ("bumped") above all revisions that they may have seen, and the store is compacted there. Their watches then
// fail as compacted, which makes them read the keys again. The same archive objects give the same store on every member.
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

// The default distance between the archive's highest revision and the revision of the new store.
inline constexpr int64_t kArchiveRevisionBump = 1'000'000'000;
// The TTL for a restored key's lease if the lease had ended before the archive could record its TTL.
inline constexpr int64_t kLostLeaseSeconds = 60;

struct ArchiveImportOptions {
  int64_t bump_revision = kArchiveRevisionBump;  // added to RestorePlan::highest_revision
  // Raises the revision further, to the next multiple of kArchiveRevisionBump. Members that restore one after the other
  // then get the same revision even if the archive has grown in between, unless that growth crosses such a multiple.
  bool rounds_revision = false;
  std::string version;  // the version of this program, which the store records with its command format
};

// Returns a value for `bump_revision` that grows by a million each second, faster than any cluster's revision.
// `highest` is Catalog::highest, and `now` is in Unix seconds. A restored cluster may serve without archiving, so the
// archive does not know all revisions that clients have seen. With this bump, a later restore still begins above the
// revisions of an earlier restore.
int64_t BumpByTime(const RestorePoint& highest, double now);

struct ImportedArchive {
  int64_t revision = 0;               // the revision of the new store
  uint64_t keys = 0;                  // the number of imported keys
  std::vector<std::string> warnings;  // for the operator, in addition to RestorePlan::warnings
};

// Downloads the state that `plan` describes, and writes it into the empty `engine`. Errors: those of ReplayArchive
// (replay.h). ResourceExhausted: the engine's disk would become full. InvalidArgument: the bump is too large.
absl::StatusOr<ImportedArchive> ImportArchive(const ArchiveSource& source, const RestorePlan& plan,
                                              const ScratchFile& scratch, Engine& engine,
                                              const ArchiveImportOptions& options);

}  // namespace regent::storage
