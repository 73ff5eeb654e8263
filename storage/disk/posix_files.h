// Implements Files with POSIX calls: pread, pwrite, fdatasync, fsync of directories, flock. Interrupted calls and short
// reads and writes are continued. Nothing else is retried, in particular no failed sync.
//
// With Syncs::kSkippedUnsafely nothing is ever synced, although every sync reports success. This is for tests of
// clients, whose data may be lost.
#pragma once

#include <sys/types.h>

#include "storage/disk/files.h"

namespace regent::storage {

// Like pread, but continues after interruptions and short reads. Returns fewer than `size` bytes only at the end of the
// file, and -1 after an error, which is then in errno.
ssize_t PreadFully(int descriptor, uint64_t offset, char* buffer, size_t size);

enum class Syncs : uint8_t { kDone, kSkippedUnsafely };

class PosixFiles : public Files {
 public:
  explicit PosixFiles(Syncs syncs = Syncs::kDone) : syncs_(syncs) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::Status CreateFolder(const std::string& folder) override;
  absl::Status RemoveEmptyFolder(const std::string& folder) override;
  absl::Status SyncFolder(const std::string& folder) override;
  absl::StatusOr<uint64_t> FreeBytes(const std::string& folder) override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;

 private:
  const Syncs syncs_;
};

// Read-only access, for inspecting a data directory. Files are opened for reading, calls that would change something
// fail, and a sync does nothing. Locks are shared with other inspecting processes and never created: a directory
// without a lock file is a copy, which no node uses.
class ReadOnlyPosixFiles : public PosixFiles {
 public:
  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status CreateFolder(const std::string& folder) override;
  absl::Status RemoveEmptyFolder(const std::string& folder) override;
  absl::Status SyncFolder(const std::string& folder) override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
};

}  // namespace regent::storage
