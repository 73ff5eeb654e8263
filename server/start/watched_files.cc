#include "server/start/watched_files.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"

namespace regent::server {

absl::Status WatchedFiles::Watch(const storage::DataPlaces& places) {
  Folders opened;
  for (const std::string& path : {places.data, layout::MemberFolder(places.data), places.wal}) {
    REGENT_ASSIGN_OR_RETURN(opened.emplace_back(), Open(path, storage::OpenMode::kFolder));
  }
  const MutexLock lock(mutex_);
  if (std::exchange(folders_, std::move(opened)).empty()) CheckEverySecond();
  return absl::OkStatus();
}

void WatchedFiles::ReleaseMemberFolder() {
  const MutexLock lock(mutex_);
  if (!folders_.empty()) folders_.resize(1);
}

WatchedFiles::Folders WatchedFiles::folders() {
  const MutexLock lock(mutex_);
  return folders_;
}

absl::Status WatchedFiles::Check() {
  const Folders watched = folders();
  for (const std::shared_ptr<storage::File>& folder : watched) {
    // It may have been released during the look.
    if (folder->IsAt(folder->path()) || std::ranges::count(folders(), folder) == 0) continue;
    const std::string identity = layout::In(layout::MemberFolder(watched.front()->path()), layout::kIdentity);
    const bool has_data = files_->Exists(folder->path()).value_or(false) && files_->Exists(identity).value_or(false);
    const Displaced displaced{"the directory " + folder->path() +
                                  (has_data ? " was replaced, for example by a mount,"
                                            : " was deleted, moved, unmounted or hidden by a mount") +
                                  " while this process used it",
                              has_data};
    on_displaced_(displaced);
    return absl::InternalError(displaced.why);
  }
  return absl::OkStatus();
}

void WatchedFiles::CheckEverySecond() {
  loop_.PostAfter(std::chrono::seconds(1), [this] {
    if (Check().ok()) CheckEverySecond();
  });
}

absl::StatusOr<std::unique_ptr<storage::File>> WatchedFiles::Open(const std::string& path, storage::OpenMode mode) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->Open(path, mode);
}

absl::Status WatchedFiles::Rename(const std::string& from, const std::string& to) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->Rename(from, to);
}

absl::Status WatchedFiles::Remove(const std::string& path) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->Remove(path);
}

absl::StatusOr<std::vector<std::string>> WatchedFiles::List(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->List(folder);
}

absl::StatusOr<bool> WatchedFiles::Exists(const std::string& path) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->Exists(path);
}

absl::Status WatchedFiles::CreateFolder(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->CreateFolder(folder);
}

absl::Status WatchedFiles::RemoveEmptyFolder(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->RemoveEmptyFolder(folder);
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> WatchedFiles::Lock(const std::string& path) {
  REGENT_RETURN_IF_ERROR(Check());
  return files_->Lock(path);
}

}  // namespace regent::server
