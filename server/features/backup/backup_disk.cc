#include "server/features/backup/backup_disk.h"

#include <sys/stat.h>

#include <format>
#include <optional>

#include "api/contract/status_macros.h"
#include "server/base/bucket/object_directory.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

// The path of the marker. nullopt: none is recorded, or it belongs to an earlier --backup-dir or --name.
absl::StatusOr<std::optional<std::string>> ReadMarkerPath(storage::Files& files, const BackupPlaces& places) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> line,
                          storage::PeekCheckedFile(files, places.member, layout::kBackupDisk));
  if (!line.has_value() || storage::ParentOf(*line) != places.backups) return std::nullopt;
  return line->substr(0, line->size() - 1);
}

bool AreOnDifferentDisks(const std::string& one, const std::string& other) {
  struct stat first {};
  struct stat second {};
  return stat(one.c_str(), &first) == 0 && stat(other.c_str(), &second) == 0 && first.st_dev != second.st_dev;
}

}  // namespace

absl::Status CheckBackupDisk(storage::Files& files, const BackupPlaces& places) {
  REGENT_RETURN_IF_ERROR(CheckMountTable(places.backups, "/etc/fstab"));
  const std::string record = layout::In(places.member, layout::kBackupDisk);
  const absl::StatusOr<std::optional<std::string>> marker = ReadMarkerPath(files, places);
  if (absl::IsDataLoss(marker.status())) {
    return absl::FailedPreconditionError(
        std::format("{} is damaged: check that the disk for the backups is mounted, and delete that file", record));
  }
  REGENT_RETURN_IF_ERROR(marker.status());
  if (!marker->has_value()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(**marker));
  if (exists) return absl::OkStatus();
  return absl::FailedPreconditionError(std::format(
      "the disk with the earlier backups is missing at {}: mount it. If you have changed the disk or moved the "
      "backups on purpose, delete {}",
      storage::ParentOf(places.backups), record));
}

absl::Status RememberBackupDisk(storage::Files& files, const BackupPlaces& places, uint64_t unique) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> marker, ReadMarkerPath(files, places));
  const bool is_separate =
      AreOnDifferentDisks(places.backups, places.member) && AreOnDifferentDisks(places.backups, "/");
  if (marker.has_value() || !is_separate) return absl::OkStatus();
  const std::string name = std::format("disk-{}", unique);
  REGENT_RETURN_IF_ERROR(
      storage::ReplaceCheckedFile(files, places.backups, name, "Regent recognizes this disk by this file.\n"));
  return storage::ReplaceCheckedFile(files, places.member, layout::kBackupDisk,
                                     layout::In(places.backups, name) + "\n");
}

}  // namespace regent::server
