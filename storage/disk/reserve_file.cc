#include "storage/disk/reserve_file.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::storage {

absl::Status ReserveFile::Hold() {
  const uint64_t main_bytes = sizes_.bytes - sizes_.for_start_bytes;
  REGENT_ASSIGN_OR_RETURN(const uint64_t main_missing, MissingBytes(path_, main_bytes));
  REGENT_ASSIGN_OR_RETURN(const uint64_t start_missing, MissingBytes(start_path(), sizes_.for_start_bytes));
  REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files_.FreeBytes(ParentOf(path_)));
  // Require a quarter more than needed, so that the reserve is not taken and released in quick succession.
  absl::Status held = absl::ResourceExhaustedError("too little space for " + path_);
  // The reserve may be complete although the disk is full, because the node failed before it could use it.
  const uint64_t missing = main_missing + start_missing;
  if (free_bytes >= (missing == 0 ? sizes_.for_start_bytes : missing + sizes_.bytes / 4)) {
    held = Take(start_path(), sizes_.for_start_bytes);
    if (held.ok()) held = Take(path_, main_bytes);
  }
  held_ = held.ok();
  space_is_low_ = absl::IsResourceExhausted(held);
  if (held_ || absl::IsAborted(held)) return held;
  REGENT_RETURN_IF_ERROR(Release(path_));
  if (start_missing > 0 && free_bytes / 2 >= start_missing)
    REGENT_RETURN_IF_ERROR(Take(start_path(), sizes_.for_start_bytes));
  return held;
}

bool ReserveFile::GiveUp() {
  if (!held_) return false;
  held_ = false;
  space_is_low_ = true;
  return Release(path_).ok();
}

absl::Status ReserveFile::GiveUpForStart() {
  held_ = false;
  space_is_low_ = true;
  REGENT_RETURN_IF_ERROR(Release(path_));
  return Release(start_path());
}

absl::StatusOr<uint64_t> ReserveFile::MissingBytes(const std::string& path, uint64_t bytes) {
  const absl::StatusOr<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kExisting);
  if (absl::IsNotFound(file.status())) return bytes;
  REGENT_RETURN_IF_ERROR(file.status());
  REGENT_ASSIGN_OR_RETURN(const uint64_t size, (*file)->Size());
  return bytes - std::min(bytes, size);
}

absl::Status ReserveFile::Take(const std::string& path, uint64_t bytes) {
  if (bytes == 0) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<File>> file = files_.Open(path, OpenMode::kExisting);
  if (absl::IsNotFound(file.status())) file = files_.Open(path, OpenMode::kCreateNew);
  REGENT_RETURN_IF_ERROR(file.status());
  REGENT_ASSIGN_OR_RETURN(const uint64_t before, (*file)->Size());
  REGENT_RETURN_IF_ERROR((*file)->Allocate(bytes));
  if (before >= bytes) return absl::OkStatus();
  // After a power failure, other programs may fill the disk before this one starts.
  absl::Status synced = (*file)->SyncData();
  if (synced.ok()) synced = files_.SyncFolder(ParentOf(path));
  // Later syncs of this folder would prove nothing.
  return synced.ok() ? synced : absl::AbortedError(synced.message());
}

absl::Status ReserveFile::Release(const std::string& path) {
  const absl::Status removed = files_.Remove(path);
  return absl::IsNotFound(removed) ? absl::OkStatus() : removed;
}

}  // namespace regent::storage
