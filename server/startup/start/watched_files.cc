#include "server/startup/start/watched_files.h"

#include <chrono>
#include <utility>

#include "api/contract/status_macros.h"
#include "storage/disk/layout.h"

namespace regent::server {
namespace {

std::string DisplacedText(const std::string& folder, bool has_data) {
  return "the directory " + folder +
         (has_data ? " was replaced, for example by a mount," : " was deleted, moved, unmounted or hidden by a mount") +
         " while this process used it";
}

}  // namespace

absl::Status WatchedFiles::Watch(const storage::DataPlaces& places) {
  Folders opened;
  REGENT_ASSIGN_OR_RETURN(opened.data, Open(places.data, storage::OpenMode::kFolder));
  REGENT_ASSIGN_OR_RETURN(opened.member, Open(layout::MemberFolder(places.data), storage::OpenMode::kFolder));
  REGENT_ASSIGN_OR_RETURN(opened.log, Open(places.wal, storage::OpenMode::kFolder));
  const MutexLock lock(mutex_);
  if (std::exchange(folders_, std::move(opened)).data == nullptr) CheckEverySecond();
  return absl::OkStatus();
}

void WatchedFiles::ReleaseMemberFolder() {
  const MutexLock lock(mutex_);
  folders_.member = folders_.log = nullptr;
}

WatchedFiles::Folders WatchedFiles::folders() {
  const MutexLock lock(mutex_);
  return folders_;
}

absl::Status WatchedFiles::Check() {
  const Folders watched = folders();
  for (const auto which : {&Folders::data, &Folders::member}) {
    const std::shared_ptr<storage::File>& folder = watched.*which;
    // It may have been released during the look.
    if (folder == nullptr || folder->IsAt(folder->path()) || folders().*which != folder) continue;
    const std::string identity = layout::In(layout::MemberFolder(watched.data->path()), layout::kIdentity);
    const bool has_data = files_->Exists(identity).value_or(false);
    const Displaced displaced{DisplacedText(folder->path(), has_data), has_data};
    on_displaced_(displaced);
    return absl::InternalError(displaced.why);
  }
  return absl::OkStatus();
}

absl::Status WatchedFiles::CheckPath(const std::string& path) {
  REGENT_RETURN_IF_ERROR(Check());
  const std::shared_ptr<storage::File> log = folders().log;
  if (log == nullptr || !(path + "/").starts_with(log->path() + "/") || log->IsAt(log->path())) return absl::OkStatus();
  return absl::InternalError(DisplacedText(log->path(), /*has_data=*/false));
}

void WatchedFiles::CheckEverySecond() {
  loop_.PostAfter(std::chrono::seconds(1), [this] {
    if (Check().ok()) CheckEverySecond();
  });
}

absl::StatusOr<std::unique_ptr<storage::File>> WatchedFiles::Open(const std::string& path, storage::OpenMode mode) {
  REGENT_RETURN_IF_ERROR(CheckPath(path));
  return files_->Open(path, mode);
}

absl::Status WatchedFiles::Rename(const std::string& from, const std::string& to) {
  REGENT_RETURN_IF_ERROR(CheckPath(from));
  return files_->Rename(from, to);
}

absl::Status WatchedFiles::Remove(const std::string& path) {
  REGENT_RETURN_IF_ERROR(CheckPath(path));
  return files_->Remove(path);
}

absl::StatusOr<std::vector<std::string>> WatchedFiles::List(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(CheckPath(folder));
  return files_->List(folder);
}

absl::StatusOr<bool> WatchedFiles::Exists(const std::string& path) {
  REGENT_RETURN_IF_ERROR(CheckPath(path));
  return files_->Exists(path);
}

absl::Status WatchedFiles::CreateFolder(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(CheckPath(folder));
  return files_->CreateFolder(folder);
}

absl::Status WatchedFiles::RemoveEmptyFolder(const std::string& folder) {
  REGENT_RETURN_IF_ERROR(CheckPath(folder));
  return files_->RemoveEmptyFolder(folder);
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> WatchedFiles::Lock(const std::string& path) {
  REGENT_RETURN_IF_ERROR(CheckPath(path));
  return files_->Lock(path);
}

}  // namespace regent::server
