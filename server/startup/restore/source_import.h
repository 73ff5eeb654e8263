// The central step of `regent restore`: builds the RocksDB store of a new member from the source that the operator has
// named. There is one function for Regent's own backups, one for a point-in-time restore from the archive (the
// continuous backup in a bucket), and one for all other sources. restorer.h then detaches the store from its cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/restore_arguments.h"
#include "server/startup/restore/restored_state.h"
#include "server/startup/restore/stranded_store.h"
#include "storage/archive/archive_import.h"
#include "storage/backup/backup_reader.h"
#include "storage/engine/engine.h"

namespace regent::server {

// Where the new store is built.
struct ImportTarget {
  std::string directory;    // of the new store
  uint64_t generation = 0;  // the number of the store within its data directory
  std::string scratch;      // an empty directory on the same disk, which the caller removes
};

// The open store, and texts for the operator. These texts, like those of errors, may contain any bytes from the source,
// so escape them before printing.
struct ImportedStore {
  std::shared_ptr<storage::Engine> engine;
  std::string summary;  // such as "revision 7 with 3 keys"
  std::vector<std::string> warnings;
  bool is_incomplete = false;  // the source is known to lack data, as `warnings` explain
  int64_t revision = 0;        // the highest one that the source knows
  int64_t time = 0;            // when the former cluster had that revision, in Unix seconds; 0: unknown
  FormerCluster former;
};

// Copies one of Regent's own backups, and checks all its rows.
absl::StatusOr<ImportedStore> ImportBackup(const storage::FoundBackup& found, const ImportTarget& target);

// Visits all rows of the RocksDB store in the directory `store`, without changing it. Fails if the store is damaged.
absl::Status ReadRocksRows(const std::string& store, RowVisitor visit);

// Downloads from the archive `source` the state that `plan` has chosen.
absl::StatusOr<ImportedStore> ImportPlannedState(const storage::ArchiveSource& source, const storage::RestorePlan& plan,
                                                 const ImportTarget& target);

// Imports `arguments.source`, which is either a Regent data directory whose store is intact but with which no server
// can start (stranded_store.h), or anything that source_file.h finds: etcd's snapshot or data directory, kine's
// database, a MicroK8s backup, or packed backups of Regent.
absl::StatusOr<ImportedStore> ImportSource(const RestoreArguments& arguments, const ImportTarget& target);

}  // namespace regent::server
