// Finds a backup (backup_folder.h) and copies its store into a new folder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/backup/backup_folder.h"
#include "storage/disk/files.h"

namespace regent::storage {

struct FoundBackup {
  std::string path;  // of the file backup-<number>
  Backup backup;
  size_t folders = 1;  // in `path` of FindBackup that have backups: more than one if several servers back up there
};

// `path` is the file of a backup, or a folder. In a folder with the backups of one member, the newest one counts. If there
// are several such folders, the highest revision decides between them. nullopt: `path` is any other file. Errors: NotFound;
// FailedPrecondition if the folders belong to several clusters; those of ReadBackup.
absl::StatusOr<std::optional<FoundBackup>> FindBackup(Files& files, const std::string& path);

// All intact backups in the folder `path`, or in its folders. Those of one folder are in the order of their numbers.
absl::StatusOr<std::vector<FoundBackup>> ListBackups(Files& files, const std::string& path);

// Copies the files of the store from `source` into the new folder `store` of `files`, and compares their checksums.
// `progress` is called with the number of bytes copied so far. Errors: DataLoss names the damaged file; ResourceExhausted.
[[nodiscard]] absl::Status CopyStore(Files& source, const FoundBackup& found, Files& files, const std::string& store,
                                     absl::FunctionRef<void(uint64_t bytes)> progress);

}  // namespace regent::storage
