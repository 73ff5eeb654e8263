// Notices that the disk of --backup-dir is missing. Its mount point still exists then, so backups would succeed, but stay on
// the machine that they are meant to outlive.
//
// After a backup to a separate disk, the member creates a *marker* with a unique name beside the backups, and records the
// marker's path in <data-dir>/member/backup-disk. Both are files of storage/disk/checked_file.h. Further backups into that
// folder need the marker. An operator accepts another disk by deleting the record.
//
// A directory on the disk of the data or of the system gets no marker, so an operator can empty it, or mount a disk there.
//
// All functions block while a disk does not respond.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "storage/disk/files.h"

namespace regent::server {

struct BackupPlaces {
  std::string backups;  // the absolute path of the member's folder in --backup-dir
  std::string member;   // <data-dir>/member
};

// FailedPrecondition, with advice: the marker is missing, or /etc/fstab lists a disk for the backups that is not mounted.
absl::Status CheckBackupDisk(storage::Files& files, const BackupPlaces& places);

// Call it after each backup. `unique` names the marker if a new one is needed.
absl::Status RememberBackupDisk(storage::Files& files, const BackupPlaces& places, uint64_t unique);

}  // namespace regent::server
