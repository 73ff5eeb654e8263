// A wrapper around the file system that protects the data on a disk which is mounted late, while the process already
// runs. After the mount, the paths of the data directory lead to files that the process has never read, and the mount
// hides the process's open files and sockets. Without the wrapper, this could happen:
//
//   1. A machine boots without its data disk. The node finds an empty directory, and waits for a repair or gets one.
//   2. The disk is mounted.
//   3. The node writes an identity or flushes its store, and thereby destroys the intact data on that disk.
//
// So the wrapper keeps the directories open, and checks that their paths still lead to them, before each call and once
// a second. If they do not, the wrapper reports the event Displaced, and every call fails. Only SyncFolder and
// FreeBytes are not checked. This also covers directories that are unmounted, moved or deleted.
//
// If only the directory of Raft's log was replaced, only the calls for paths in that directory fail. The store is still
// in place, and must be flushed before the process ends (server/core/replica/last_flush.h).
//
// Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "server/startup/start/ending_rules.h"
#include "storage/disk/etcd_guard.h"
#include "storage/disk/files.h"

namespace regent::server {

class WatchedFiles final : public storage::Files {
 public:
  // `loop` runs the periodic check, which may block on the disk; stop it before this object is destroyed.
  // `on_displaced` is called on any thread.
  WatchedFiles(std::shared_ptr<storage::Files> files, Loop& loop, std::function<void(const Displaced&)> on_displaced)
      : files_(std::move(files)), loop_(loop), on_displaced_(std::move(on_displaced)) {}

  // Begins to watch the data directory, its folder member/ and the log's directory. Call it when the process has locked
  // the data directory, and before it reads what is there.
  absl::Status Watch(const storage::DataPlaces& places);
  // Call it before the process itself moves or removes member/. The data directory stays watched.
  void ReleaseMemberFolder();
  // Runs the check now, for code such as RocksDB that uses paths without this object. If the data directory or member/
  // was replaced, reports Displaced and returns an error.
  absl::Status Check();

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::Status CreateFolder(const std::string& folder) override;
  absl::Status RemoveEmptyFolder(const std::string& folder) override;
  absl::Status SyncFolder(const std::string& folder) override { return files_->SyncFolder(folder); }
  absl::StatusOr<uint64_t> FreeBytes(const std::string& folder) override { return files_->FreeBytes(folder); }
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override;

 private:
  struct Folders {
    std::shared_ptr<storage::File> data, member, log;  // null: not watched
  };

  Folders folders();
  absl::Status CheckPath(const std::string& path);
  void CheckEverySecond();

  const std::shared_ptr<storage::Files> files_;
  Loop& loop_;
  const std::function<void(const Displaced&)> on_displaced_;
  Mutex mutex_;  // never held during a call to the disk
  Folders folders_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
