// The interface to the disk for the log and the small files beside it. Production uses PosixFiles. Tests and the
// simulator use a disk in memory that forgets unsynced data, tears writes and fails on demand.
//
// Every implementation guarantees, and callers rely on it:
//   * WriteAt, Truncate and Allocate take effect for readers at once. They are durable after a SyncData that returned
//     OK.
//   * Creating, renaming and removing a name is durable after a SyncFolder of its folder. Rename is atomic: after a
//     crash, both names are in the old state or both are in the new one.
//   * After a failed SyncData, the state of all writes since the last successful one is unknown. Calling it again
//     proves nothing.
//
// Errors: NotFound, AlreadyExists, ResourceExhausted (disk or disk quota full), PermissionDenied, FailedPrecondition
// (another process holds the lock), Internal (everything else). The message names the operation, the path and the
// operating system's error.
//
// Threads: any loop may use Files. Each File and FileLock belongs to one loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace regent::storage {

// An open file. The destructor closes it without syncing.
class File {
 public:
  virtual ~File() = default;

  // Reads `size` bytes, or fewer at the end of the file. Returns the number of bytes read.
  virtual absl::StatusOr<size_t> ReadAt(uint64_t offset, char* buffer, size_t size) = 0;

  // Writes all of `bytes`, extending the file if necessary. After an error, any part of them may have been written.
  [[nodiscard]] virtual absl::Status WriteAt(uint64_t offset, std::string_view bytes) = 0;

  // Makes the data and the size of the file durable (fdatasync).
  [[nodiscard]] virtual absl::Status SyncData() = 0;

  // Waits until the system has written these bytes to the disk. Guarantees nothing about a crash. Whoever writes a large
  // file in the background waits for each piece before the next one, so that syncs of the log never wait behind more.
  // After an error, bytes are lost, and a later SyncData may not report that again.
  [[nodiscard]] virtual absl::Status AwaitWriteback(uint64_t /*offset*/, uint64_t /*size*/) { return absl::OkStatus(); }

  // A hint: the system may forget what it has cached of the file, so that the next read comes from the disk. Has no effect
  // on data that is not synced.
  virtual void DropCache() {}

  [[nodiscard]] virtual absl::Status Truncate(uint64_t size) = 0;

  // Extends the file to at least `size` bytes and reserves the disk space, without writing zeroes (fallocate).
  [[nodiscard]] virtual absl::Status Allocate(uint64_t size) = 0;
  virtual absl::StatusOr<uint64_t> Size() = 0;
  // When the content was last changed, in nanoseconds since 1970. Only for finding out whether it has changed.
  virtual absl::StatusOr<uint64_t> ModifiedAt() = 0;
  virtual const std::string& path() const = 0;
  // False if `path` leads to another file or to none: this one was deleted or replaced, or a mount hides it. True if the
  // system cannot tell. From any thread.
  virtual bool IsAt(const std::string& /*path*/) { return true; }
};

// The lock is held until this object is destroyed.
class FileLock {
 public:
  virtual ~FileLock() = default;
};

enum class OpenMode : uint8_t {
  kExisting,   // read and write; NotFound if the file does not exist
  kCreateNew,  // AlreadyExists if the file exists
  kFolder,     // an existing folder, only for File::IsAt
};

// The folder that contains a file or folder. "." for a name without a slash.
inline std::string ParentOf(const std::string& path) {
  const size_t slash = path.find_last_of('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

class Files {
 public:
  virtual ~Files() = default;

  virtual absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) = 0;

  // Replaces `to` if it exists.
  [[nodiscard]] virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;
  [[nodiscard]] virtual absl::Status Remove(const std::string& path) = 0;

  // The names (not paths) of the files and folders in the folder, ascending.
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& folder) = 0;
  virtual absl::StatusOr<bool> Exists(const std::string& path) = 0;

  // Returns OK if the folder already exists. Its parent must exist.
  [[nodiscard]] virtual absl::Status CreateFolder(const std::string& folder) = 0;
  [[nodiscard]] virtual absl::Status RemoveEmptyFolder(const std::string& folder) = 0;

  // Makes the names in the folder durable (fsync of the directory). Unimplemented if its file system cannot do that.
  [[nodiscard]] virtual absl::Status SyncFolder(const std::string& folder) = 0;

  // How much this process can still write to the disk that holds the folder; kUnknownFreeBytes if it reports no size.
  static constexpr uint64_t kUnknownFreeBytes = uint64_t{1} << 60;
  virtual absl::StatusOr<uint64_t> FreeBytes(const std::string& folder) = 0;

  // Takes the lock file, creating it if necessary. Never waits: FailedPrecondition if another process holds it.
  virtual absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) = 0;
};

}  // namespace regent::storage
