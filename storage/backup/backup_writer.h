// Writes a backup of the store into the folder of a member (backup_folder.h):
//
//   1. Copy the files of the store that the folder does not have yet, without their secrets (secrets.h). Each copy is
//      read back from the disk before it gets its final name.
//   2. Check the size of the files that earlier backups share, and read some of them again, in turn. If one is damaged, copy
//      it again, which also repairs the earlier backups.
//   3. Write the file of the backup.
//   4. Delete the oldest backups, and the files that no backup names any more.
//
// After a crash or an error, the next backup continues with the files that were complete.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/backup/backup_folder.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Bugs that tests plant to prove that they detect them; kNone everywhere else.
enum class BackupMutant : uint8_t {
  kNone,
  kNotReadBack,  // a copy counts as good without being read back
  kKeepsNames,   // a file counts as unchanged if its name is the same
};

struct BackupOptions {
  uint64_t keep = 24;          // the number of backups; 0: all
  uint64_t reread_every = 24;  // each shared file is read again in one of this many backups
  // The number of the last backup that this process wrote into the folder; 0: none. If another data directory has written
  // a newer one, two servers use the same folder.
  uint64_t own_last = 0;
  uint64_t free_bytes_min = 512 << 20;  // disk space that stays free for others, such as the store on the same disk
  BackupMutant mutant = BackupMutant::kNone;
};

struct WrittenBackup {
  uint64_t number = 0;
  uint64_t bytes = 0;         // of all its files
  uint64_t copied_bytes = 0;  // of those that the folder did not have
  uint64_t repaired = 0;      // damaged files that were copied again
};

// Called for every piece that was read, and before the backup is completed. It may wait, to limit the rate. An error ends the
// backup; later calls must return it, too.
using BackupPace = absl::FunctionRef<absl::Status(size_t bytes)>;

// `copy`: the folder with the result of Engine::Checkpoint. The parent of `folder` must exist. If the folder has backups of
// another cluster, and this cluster was restored after the last of them, they move to former-clusters/ beside the folder.
// Blocks until the backup is durable. Errors:
//   * FailedPrecondition, with a sentence for the operator: the folder has backups of another cluster, another server uses
//     it, or its newest backup has a higher revision than the store, as after a loss of the data
//   * ResourceExhausted: the disk has too little free space
//   * DataLoss: the disk returns other bytes than were written, or the store's own files have changed
absl::StatusOr<WrittenBackup> WriteBackup(Files& files, const std::string& copy, const std::string& folder,
                                          const BackupFacts& facts, const BackupOptions& options, BackupPace pace);

}  // namespace regent::storage
