// Fills the store of a new member from the source of `regent restore`, whatever its kind is.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/restore_arguments.h"
#include "server/startup/restore/stranded_store.h"
#include "storage/archive/archive_import.h"
#include "storage/backup/backup_reader.h"
#include "storage/engine/engine.h"

namespace regent::server {

struct ImportTarget {
  std::string directory;  // of the new store
  uint64_t generation = 0;
  std::string scratch;  // an empty directory on the same disk, which the caller removes
};

// The texts, like those of errors, may contain any bytes from the source.
struct ImportedStore {
  std::shared_ptr<storage::Engine> engine;
  std::string summary;  // such as "revision 7 with 3 keys"
  std::vector<std::string> warnings;
};

absl::StatusOr<ImportedStore> ImportBackup(const storage::FoundBackup& found, int64_t bump_revision,
                                           const ImportTarget& target);

// As ReadRows in stranded_store.h.
absl::Status ReadRocksRows(const std::string& store, RowVisitor visit);

absl::StatusOr<ImportedStore> ImportPlannedState(const storage::ArchiveSource& source, const storage::RestorePlan& plan,
                                                 const storage::ArchiveImportOptions& options,
                                                 const ImportTarget& target);

// For a stranded store, and everything that source_file.h finds.
absl::StatusOr<ImportedStore> ImportSource(const RestoreArguments& arguments, const ImportTarget& target);

}  // namespace regent::server
