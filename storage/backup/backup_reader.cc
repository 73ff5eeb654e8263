#include "storage/backup/backup_reader.h"

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "storage/state/snapshot.h"

namespace regent::storage {
namespace {

// The folders with backups: `path` itself, or those in it.
absl::StatusOr<std::vector<std::string>> FoldersWithBackups(Files& files, const std::string& path,
                                                            const std::vector<std::string>& names) {
  std::vector<std::string> folders;
  const std::string inner = StoredFilesFolder(path);
  REGENT_ASSIGN_OR_RETURN(const bool has_files, files.Exists(inner));
  REGENT_ASSIGN_OR_RETURN(const bool is_name, files.Exists(StoredFilesFolder(inner)));  // of a member
  if (has_files && !is_name) return std::vector<std::string>{path};
  for (const std::string& name : names) {
    REGENT_ASSIGN_OR_RETURN(const bool has_backups, files.Exists(StoredFilesFolder(path + "/" + name)));
    if (has_backups) folders.push_back(path + "/" + name);
  }
  return folders;
}

// A member that has lost the others goes on to back up its old state. So the time of a backup does not say how new its data
// is.
bool IsNewer(const BackupFacts& one, const BackupFacts& other) {
  return std::pair(one.revision, one.unix_seconds) > std::pair(other.revision, other.unix_seconds);
}

}  // namespace

absl::StatusOr<std::optional<FoundBackup>> FindBackup(Files& files, const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(path);
  if (!names.ok()) {  // it is not a folder
    REGENT_ASSIGN_OR_RETURN(const bool is_backup, IsBackupFile(files, path));
    if (!is_backup) return std::nullopt;
    REGENT_ASSIGN_OR_RETURN(Backup backup, ReadBackup(files, path));
    return FoundBackup{.path = path, .backup = std::move(backup)};
  }
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> folders, FoldersWithBackups(files, path, *names));
  std::optional<FoundBackup> newest;
  size_t with_backups = 0;
  for (const std::string& folder : folders) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, BackupNumbers(files, folder));
    if (numbers.empty()) continue;
    ++with_backups;
    FoundBackup found{.path = BackupPath(folder, numbers.back()), .backup = {}};
    REGENT_ASSIGN_OR_RETURN(found.backup, ReadBackup(files, found.path));
    if (newest.has_value() && newest->backup.facts.cluster_id != found.backup.facts.cluster_id) {
      return absl::FailedPreconditionError(path + " has backups of several clusters: name the directory of one member");
    }
    if (!newest.has_value() || IsNewer(found.backup.facts, newest->backup.facts)) newest = std::move(found);
  }
  if (!newest.has_value()) return absl::NotFoundError("there is no backup in " + path);
  newest->folders = with_backups;
  return newest;
}

absl::StatusOr<std::vector<FoundBackup>> ListBackups(Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(path));
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> folders, FoldersWithBackups(files, path, names));
  std::vector<FoundBackup> list;
  for (const std::string& folder : folders) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, BackupNumbers(files, folder));
    for (const uint64_t number : numbers) {
      const std::string file = BackupPath(folder, number);
      if (absl::StatusOr<Backup> backup = ReadBackup(files, file); backup.ok()) {
        list.push_back({.path = file, .backup = *std::move(backup)});
      }
    }
  }
  return list;
}

absl::Status CopyStore(Files& source, const FoundBackup& found, Files& files, const std::string& store,
                       absl::FunctionRef<void(uint64_t bytes)> progress) {
  std::vector<SnapshotFile> list;
  for (const StoredFile& file : found.backup.files) list.push_back({.name = file.name, .bytes = file.bytes});
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<SnapshotWriter> writer,
                          SnapshotWriter::Begin(files, store, std::move(list)));
  uint64_t copied = 0;
  for (const StoredFile& stored : found.backup.files) {
    const std::string path = StoredFilePath(ParentOf(found.path), stored);
    absl::StatusOr<std::unique_ptr<File>> opened = source.Open(path, OpenMode::kExisting);
    if (absl::IsNotFound(opened.status())) {
      return absl::NotFoundError(path +
                                 " is missing. A backup needs the files beside it: copy the whole backup directory");
    }
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, std::move(opened));
    REGENT_ASSIGN_OR_RETURN(const uint64_t bytes, file->Size());
    uint32_t checksum = 0;
    if (bytes == stored.bytes) {
      REGENT_ASSIGN_OR_RETURN(checksum, ReadInPieces(*file, [&](uint64_t, std::string_view piece) {
                                progress(copied += piece.size());
                                return writer->Write(piece);
                              }));
    }
    if (bytes != stored.bytes || checksum != stored.checksum) {
      return absl::DataLossError(path + " is damaged: restore another backup");
    }
  }
  return absl::OkStatus();
}

}  // namespace regent::storage
