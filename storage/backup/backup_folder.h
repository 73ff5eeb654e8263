// The backups of one member: copies of its store in a folder outside the data directory.
//
//   <folder>/files/<stored name>   the files of the store; all backups share them
//   <folder>/backup-<number>       one backup: its facts and the names of its files. It is written last
//   <folder>/lock                  locked while a backup is being made
//
//   backup      := "regent backup\n" "format 1\n" fact* file* checksum
//   fact        := name " " number "\n"          cluster, incarnation, time and revision, in this order
//   file        := "file " stored name "\n"
//   stored name := name "-" bytes:number "-" modified:number "-" 8 hex digits    the last part is the CRC-32C of the file
//   number      := 16 hex digits
//   checksum       see checked_file.h
//
// RocksDB never changes a finished table or blob file. So a file of the store that has the same name, size and time of
// modification as a stored one also has the same content, and does not have to be read or copied again.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

struct BackupFacts {
  uint64_t cluster_id = 0;
  uint64_t incarnation = 0;   // of the data directory, see data_folder.h
  uint64_t unix_seconds = 0;  // when the backup began
  uint64_t revision = 0;      // the backup contains all changes up to this one, and perhaps some later ones
  bool operator==(const BackupFacts&) const = default;
};

struct StoredFile {
  std::string name;  // in the store
  uint64_t bytes = 0;
  uint64_t modified = 0;  // File::ModifiedAt in the store
  uint32_t checksum = 0;
};

struct Backup {
  BackupFacts facts;
  std::vector<StoredFile> files;  // by name
  uint64_t bytes() const;
};

std::string BackupPath(const std::string& folder, uint64_t number);
std::string StoredFilePath(const std::string& folder, const StoredFile& file);
inline std::string StoredFilesFolder(const std::string& folder) { return folder + "/files"; }

// The numbers of the backups in the folder, ascending.
absl::StatusOr<std::vector<uint64_t>> BackupNumbers(Files& files, const std::string& folder);

// The names in <folder>/files that are stored names.
absl::StatusOr<std::vector<StoredFile>> ListStoredFiles(Files& files, const std::string& folder);

// Reads the file of a backup. Errors: NotFound; DataLoss if it is damaged; FailedPrecondition if a newer version wrote it.
absl::StatusOr<Backup> ReadBackup(Files& files, const std::string& path);
// True if the file begins like one that WriteBackupFile has written.
absl::StatusOr<bool> IsBackupFile(Files& files, const std::string& path);
// Durable on return.
[[nodiscard]] absl::Status WriteBackupFile(Files& files, const std::string& folder, uint64_t number,
                                           const Backup& backup);

// Reads a file from its beginning to its end, and returns its CRC-32C. Stops at the first error that `on_piece` returns.
using OnPiece = absl::FunctionRef<absl::Status(uint64_t offset, std::string_view piece)>;
absl::StatusOr<uint32_t> ReadInPieces(File& file, OnPiece on_piece);

}  // namespace regent::storage
