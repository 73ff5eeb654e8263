// The first step of every backup into a directory: checks that this member's store is worth backing up, and freezes
// the store as a folder of hard links. storage/backup/backup_writer.h then copies from that folder, while writes continue.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/backup/backup_folder.h"
#include "storage/disk/files.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// How fast a backup reads, from the store and from its directory together. The limit leaves the store's disk to the clients.
inline constexpr uint64_t kBackupBytesPerSecond = 64 << 20;

// The member that is backed up. The functions may be called from any thread.
struct BackupSource {
  std::string member_name;  // names the member's folder in a directory of backups
  uint64_t cluster_id = 0;
  uint64_t incarnation = 0;                                 // of the data directory
  std::function<double()> unix_seconds;                     // the wall clock
  std::function<std::vector<api::AlarmMember>()> alarms;    // those that are active
  std::function<bool()> is_admitted = [] { return true; };  // false while a new member replays earlier states
  // Removes the credentials from the tables of a checkpoint (storage/backup/secrets.h). Only RocksDB has such tables.
  std::function<absl::Status(const std::string& checkpoint)> remove_secrets;
};

// Replaces the folder `links`, which must be on the disk of the store, and returns the facts for the backup. The caller
// deletes the folder afterwards. Blocks while the store is flushed. FailedPrecondition, with a sentence for the
// operator: the store is incomplete, or the members have different data.
absl::StatusOr<storage::BackupFacts> LinkStore(const BackupSource& source, storage::Files& files,
                                               storage::StateMachine& store, const std::string& links);

// Deletes the folder, or logs why that has failed. The links keep the disk space of files that the store has deleted.
void DeleteLinks(storage::Files& files, const std::string& links);

}  // namespace regent::server
