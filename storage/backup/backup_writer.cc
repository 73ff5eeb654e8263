#include "storage/backup/backup_writer.h"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"
#include "storage/backup/secrets.h"
#include "storage/mvcc/clock_revision.h"

namespace regent::storage {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

std::string MebibytesText(uint64_t bytes) { return std::to_string(bytes / kMebibyte) + " MiB"; }

class BackupWriter {
 public:
  BackupWriter(Files& files, const std::string& copy, const std::string& folder, const BackupOptions& options,
               BackupPace pace)
      : files_(files), copy_(copy), folder_(folder), options_(options), pace_(pace) {}

  absl::StatusOr<WrittenBackup> Write(const BackupFacts& facts) {
    REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, BackupNumbers(files_, folder_));
    REGENT_RETURN_IF_ERROR(RefuseForeign(facts, numbers));
    written_.number = numbers.empty() ? 1 : numbers.back() + 1;
    Backup backup{.facts = facts, .files = {}};
    REGENT_ASSIGN_OR_RETURN(backup.files, ListStore());
    REGENT_RETURN_IF_ERROR(RemoveUnfinishedCopy());
    DeleteOld(backup.files);  // makes space if fewer backups are to be kept than before
    REGENT_RETURN_IF_ERROR(CheckSpace(MissingBytes(backup.files)));
    for (StoredFile& file : backup.files) REGENT_RETURN_IF_ERROR(Store(file));
    REGENT_RETURN_IF_ERROR(files_.SyncFolder(StoredFilesFolder(folder_)));
    REGENT_RETURN_IF_ERROR(pace_(0));
    REGENT_RETURN_IF_ERROR(WriteBackupFile(files_, folder_, written_.number, backup));
    written_.bytes = backup.bytes();
    DeleteOld(backup.files);
    return written_;
  }

 private:
  // Distinguishes a file of the store from all others that had its name.
  using Identity = std::tuple<std::string, uint64_t, uint64_t>;
  Identity IdentityOf(const StoredFile& file) const {
    if (PLANTED(options_.mutant == BackupMutant::kKeepsNames)) return {file.name, 0, 0};
    return {file.name, file.bytes, file.modified};
  }
  bool IsStored(const StoredFile& file) const { return stored_.contains(IdentityOf(file)); }

  absl::Status RefuseForeign(const BackupFacts& facts, const std::vector<uint64_t>& numbers) const {
    for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
      const absl::StatusOr<Backup> newest = ReadBackup(files_, BackupPath(folder_, *number));
      if (absl::IsDataLoss(newest.status())) continue;
      if (!newest.ok()) return newest.status();
      if (newest->facts.cluster_id != facts.cluster_id) {
        return absl::FailedPreconditionError(
            folder_ + " has backups of the cluster " + Hexadecimal(newest->facts.cluster_id) + ", but this one is " +
            Hexadecimal(facts.cluster_id) + ": move them away, or choose another directory");
      }
      const bool is_newer = options_.own_last != 0 && *number > options_.own_last;
      if (is_newer && newest->facts.incarnation != facts.incarnation) {
        return absl::FailedPreconditionError("another server also backs up into " + folder_ +
                                             ": start one of them with another --name or --backup-dir");
      }
      if (newest->facts.revision > facts.revision) {
        return absl::FailedPreconditionError(
            "this server has less data than its last backup " + BackupPath(folder_, *number) + " (revision " +
            std::to_string(facts.revision) + " instead of " + std::to_string(newest->facts.revision) +
            "). If data was lost, restore the backup. If another server uses this directory, choose another one. "
            "Otherwise, move the old backups away, so that new ones do not replace them");
      }
      return absl::OkStatus();
    }
    return absl::OkStatus();
  }

  // The files of the store. Those that the folder has are returned with their checksum.
  absl::StatusOr<std::vector<StoredFile>> ListStore() {
    REGENT_ASSIGN_OR_RETURN(std::vector<StoredFile> stored, ListStoredFiles(files_, folder_));
    for (StoredFile& file : stored) stored_.insert_or_assign(IdentityOf(file), std::move(file));
    REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(copy_));
    std::vector<StoredFile> store;
    for (const std::string& name : names) {
      REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files_.Open(copy_ + "/" + name, OpenMode::kExisting));
      StoredFile found{.name = name};
      REGENT_ASSIGN_OR_RETURN(found.bytes, file->Size());
      REGENT_ASSIGN_OR_RETURN(found.modified, file->ModifiedAt());
      const auto known = stored_.find(IdentityOf(found));
      store.push_back(known == stored_.end() ? found : known->second);
    }
    return store;
  }

  // Deletes the oldest backups, and the files that neither a remaining backup nor the store needs.
  void DeleteOld(const std::vector<StoredFile>& store) const {
    absl::Status deleted = DeleteOldest();
    if (deleted.ok()) deleted = RemoveUnused(store);
    LOG_IF(WARNING, !deleted.ok()) << "cannot delete old backups in " << folder_ << ": " << deleted.message();
  }

  absl::Status DeleteOldest() const {
    REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, BackupNumbers(files_, folder_));
    if (options_.keep == 0 || numbers.size() <= options_.keep) return absl::OkStatus();
    for (size_t i = 0; i < numbers.size() - options_.keep; ++i) {
      REGENT_RETURN_IF_ERROR(files_.Remove(BackupPath(folder_, numbers[i])));
    }
    return files_.SyncFolder(folder_);
  }

  // Deletes nothing while the file of a backup cannot be read, because nothing else says which files it needs.
  absl::Status RemoveUnused(const std::vector<StoredFile>& store) const {
    std::set<std::string> used;
    for (const StoredFile& file : store) used.insert(StoredFilePath(folder_, file));
    REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> numbers, BackupNumbers(files_, folder_));
    for (const uint64_t number : numbers) {
      const absl::StatusOr<Backup> backup = ReadBackup(files_, BackupPath(folder_, number));
      if (!backup.ok()) return absl::OkStatus();
      for (const StoredFile& file : backup->files) used.insert(StoredFilePath(folder_, file));
    }
    REGENT_ASSIGN_OR_RETURN(const std::vector<StoredFile> stored, ListStoredFiles(files_, folder_));
    absl::Status result;
    for (const StoredFile& file : stored) {  // others may have files there, too
      const std::string path = StoredFilePath(folder_, file);
      if (!used.contains(path)) result.Update(files_.Remove(path));
    }
    return result;
  }

  absl::Status RemoveUnfinishedCopy() const {
    REGENT_ASSIGN_OR_RETURN(const bool exists, files_.Exists(new_path_));
    return exists ? files_.Remove(new_path_) : absl::OkStatus();
  }

  uint64_t MissingBytes(const std::vector<StoredFile>& store) const {
    uint64_t bytes = 0;
    for (const StoredFile& file : store) bytes += IsStored(file) ? 0 : file.bytes;
    return bytes;
  }

  absl::Status CheckSpace(uint64_t needed) const {
    REGENT_ASSIGN_OR_RETURN(const uint64_t free, files_.FreeBytes(folder_));
    if (needed + options_.free_bytes_min <= free) return absl::OkStatus();
    return absl::ResourceExhaustedError("the backup needs " + MebibytesText(needed + kMebibyte - 1) + ", and another " +
                                        MebibytesText(options_.free_bytes_min) + " must stay free, but the disk of " +
                                        folder_ + " has only " + MebibytesText(free) + " of free space");
  }

  absl::Status Store(StoredFile& file) {
    if (!IsStored(file)) return Copy(file);
    const std::string path = StoredFilePath(folder_, file);
    const bool is_in_turn = (file.checksum + written_.number) % options_.reread_every == 0;
    if (!is_in_turn && HasSize(path, file.bytes)) return absl::OkStatus();
    const absl::StatusOr<uint32_t> checksum = ReadStored(path);
    if (checksum.ok() && *checksum == file.checksum) return absl::OkStatus();
    REGENT_RETURN_IF_ERROR(pace_(0));  // it may have ended the read
    LOG(WARNING) << path << " is damaged: copying it again, which repairs all backups that need it"
                 << (checksum.ok() ? "" : ": " + std::string(checksum.status().message()));
    ++written_.repaired;
    return Copy(file);
  }

  // A file that lost its end, as after a repair of the file system, would make all backups useless until its turn.
  bool HasSize(const std::string& path, uint64_t bytes) const {
    const absl::StatusOr<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kExisting);
    if (!file.ok()) return false;
    const absl::StatusOr<uint64_t> size = (*file)->Size();
    return size.ok() && *size == bytes;
  }

  absl::StatusOr<uint32_t> ReadStored(const std::string& path) const {
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, files_.Open(path, OpenMode::kExisting));
    return ReadFromDisk(*file);
  }

  absl::Status Copy(StoredFile& file) {
    REGENT_RETURN_IF_ERROR(CheckSpace(file.bytes));  // others may have used it since the backup began
    const std::string source_path = copy_ + "/" + file.name;
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> source, files_.Open(source_path, OpenMode::kExisting));
    std::vector<Blank> blanks;
    if (file.name.ends_with(".blob")) {
      REGENT_ASSIGN_OR_RETURN(blanks, FindBlanks(*source));
    }
    REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<File> target, files_.Open(new_path_, OpenMode::kCreateNew));
    REGENT_ASSIGN_OR_RETURN(const uint32_t checksum,
                            ReadInPieces(*source, [&](uint64_t offset, std::string_view piece) -> absl::Status {
                              REGENT_RETURN_IF_ERROR(target->WriteAt(offset, WithBlanks(piece, offset, blanks)));
                              REGENT_RETURN_IF_ERROR(target->AwaitWriteback(offset, piece.size()));
                              return pace_(piece.size());
                            }));
    if (IsStored(file) && checksum != file.checksum) {
      return absl::DataLossError("the store's file " + file.name +
                                 " has changed since the last backup, which never happens on an intact disk: check the "
                                 "disk of the data directory");
    }
    REGENT_RETURN_IF_ERROR(target->SyncData());
    if (!PLANTED(options_.mutant == BackupMutant::kNotReadBack)) {
      REGENT_ASSIGN_OR_RETURN(const uint32_t written, ReadFromDisk(*target));
      if (written != checksum)
        return absl::DataLossError("the disk returned other bytes than were written: " + new_path_);
    }
    file.checksum = checksum;
    written_.copied_bytes += file.bytes;
    return files_.Rename(new_path_, StoredFilePath(folder_, file));
  }

  absl::StatusOr<uint32_t> ReadFromDisk(File& file) const {
    file.DropCache();
    return ReadInPieces(file, [this](uint64_t, std::string_view piece) { return pace_(piece.size()); });
  }

  Files& files_;
  const std::string& copy_;
  const std::string& folder_;
  const std::string new_path_ = StoredFilesFolder(folder_) + "/new";  // a copy that is not complete yet
  const BackupOptions& options_;
  const BackupPace pace_;
  std::map<Identity, StoredFile> stored_;
  WrittenBackup written_;
};

// A restore can change the cluster's ID, and the backups must go on. Only a jump to the revision of the clock can have lifted
// the store above the time of the last backup, so a cluster that began empty never takes over a folder.
absl::Status MoveFormerClusterAside(Files& files, const std::string& folder, const BackupFacts& facts) {
  const std::vector<uint64_t> numbers = BackupNumbers(files, folder).value_or(std::vector<uint64_t>());
  if (numbers.empty()) return absl::OkStatus();
  const absl::StatusOr<Backup> last = ReadBackup(files, BackupPath(folder, numbers.back()));
  if (!last.ok() || last->facts.cluster_id == facts.cluster_id) return absl::OkStatus();
  const int64_t then = ClockRevision(static_cast<double>(last->facts.unix_seconds));
  if (then == 0 || std::cmp_less(facts.revision, then)) return absl::OkStatus();
  const std::string parent = ParentOf(folder), former = parent + "/former-clusters";
  const std::string to = former + folder.substr(folder.rfind('/')) + "-" + std::to_string(last->facts.unix_seconds);
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, files.Lock(folder + "/lock"));
  REGENT_RETURN_IF_ERROR(files.CreateFolder(former));
  REGENT_RETURN_IF_ERROR(files.Rename(folder, to));
  LOG(WARNING) << "the backups of the cluster before the restore are now in " << to;
  return files.SyncFolder(former);
}

}  // namespace

absl::StatusOr<WrittenBackup> WriteBackup(Files& files, const std::string& copy, const std::string& folder,
                                          const BackupFacts& facts, const BackupOptions& options, BackupPace pace) {
  REGENT_RETURN_IF_ERROR(MoveFormerClusterAside(files, folder, facts));
  REGENT_RETURN_IF_ERROR(files.CreateFolder(folder));
  REGENT_RETURN_IF_ERROR(files.CreateFolder(StoredFilesFolder(folder)));
  REGENT_RETURN_IF_ERROR(files.SyncFolder(ParentOf(folder)));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, files.Lock(folder + "/lock"));
  return BackupWriter(files, copy, folder, options, pace).Write(facts);
}

}  // namespace regent::storage
