// Fills a new store with one state of an archive:
//
//   catalog = ReadCatalog(bucket, key);
//   plan = PlanRestore({bucket, key}, *catalog, {.revision = 7});
//   ImportArchive({bucket, key}, *plan, {files, path}, engine, {});
//
// The store gets the live keys, their leases and the users, but no history: it is compacted at a revision above all that
// clients may have seen. The same objects give the same store on every member.
//
// The whole import counts as the log entry kImportedIndex (detached_store.h). After an error, the store is useless.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/archive/replay.h"
#include "storage/engine/engine.h"

namespace regent::storage {

inline constexpr int64_t kArchiveRevisionBump = 1'000'000'000;
inline constexpr int64_t kLostLeaseSeconds = 60;

struct ArchiveImportOptions {
  int64_t bump_revision = kArchiveRevisionBump;  // above RestorePlan::highest_revision
  // Raises the revision further, to a multiple of kArchiveRevisionBump. Members then agree although the archive has grown
  // between their restores.
  bool rounds_revision = false;
  std::string version;  // of this program, for the row of the command format
};

// A restored cluster may serve without archiving, so the archive does not know all revisions that clients have seen. This bump
// grows faster with the time `now` than any cluster's revision, so a later restore begins above an earlier one.
int64_t BumpByTime(const RestorePoint& highest, double now);

struct ImportedArchive {
  int64_t revision = 0;  // of the new store
  uint64_t keys = 0;
  std::vector<std::string> warnings;  // without those of the plan
};

// Errors: as for ReplayArchive. ResourceExhausted: the engine's disk would become full.
absl::StatusOr<ImportedArchive> ImportArchive(const ArchiveSource& source, const RestorePlan& plan,
                                              const ScratchFile& scratch, Engine& engine,
                                              const ArchiveImportOptions& options);

}  // namespace regent::storage
