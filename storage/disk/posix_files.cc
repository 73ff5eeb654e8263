#include "storage/disk/posix_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"

namespace regent::storage {
namespace {

constexpr mode_t kFileMode = 0600;  // the log holds every value of the cluster, secrets included
constexpr mode_t kFolderMode = 0700;

bool LacksOnlyInodes(const std::string& folder) {
  struct statvfs facts;
  return ::statvfs(folder.c_str(), &facts) == 0 && facts.f_files > 0 && facts.f_favail == 0 && facts.f_bavail > 0;
}

absl::Status ErrorOf(int error, const std::string& operation, const std::string& path) {
  const std::string message =
      operation + " " + path + ": " + std::generic_category().message(error) +
      (error == ENOSPC && LacksOnlyInodes(ParentOf(path)) ? " (no free inodes, see df -i)" : "");
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(message);
    case EEXIST:
      return absl::AlreadyExistsError(message);
    case ENOSPC:
    case EDQUOT:
      return absl::ResourceExhaustedError(message);
    case EACCES:
    case EPERM:
    case EROFS:
      return absl::PermissionDeniedError(message);
    default:
      return absl::InternalError(message);
  }
}

// Owns a file descriptor and closes it.
class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&&) = delete;
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  int number() const { return number_; }

 private:
  int number_;
};

absl::StatusOr<Descriptor> OpenDescriptor(const std::string& path, int flags) {
  int number;
  do {
    number = ::open(path.c_str(), flags | O_CLOEXEC, kFileMode);
  } while (number < 0 && errno == EINTR);
  if (number < 0 && errno == ENOTDIR && (flags & O_DIRECTORY) != 0)
    return absl::NotFoundError(ErrorOf(ENOTDIR, "open", path).message());  // a file is in the place of the folder
  if (number < 0) return ErrorOf(errno, "open", path);
  return Descriptor(number);
}

class PosixFile : public File {
 public:
  PosixFile(Descriptor descriptor, std::string path, Syncs syncs)
      : descriptor_(std::move(descriptor)), path_(std::move(path)), syncs_(syncs) {}

  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* buffer, size_t size) override {
    const ssize_t count = PreadFully(descriptor_.number(), offset, buffer, size);
    if (count < 0) return ErrorOf(errno, "read", path_);
    return static_cast<size_t>(count);
  }

  absl::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::pwrite(descriptor_.number(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return ErrorOf(errno, "write", path_);
      if (count == 0) return absl::InternalError("write " + path_ + ": the system wrote nothing and gave no error");
      offset += static_cast<uint64_t>(count);
      bytes.remove_prefix(static_cast<size_t>(count));
    }
    return absl::OkStatus();
  }

  absl::Status SyncData() override {
    if (syncs_ == Syncs::kSkippedUnsafely) return absl::OkStatus();
    int result;
    do {
      result = ::fdatasync(descriptor_.number());
    } while (result != 0 && errno == EINTR);
    return result == 0 ? absl::OkStatus() : SyncError(errno);
  }

  // Linux reports a failed write once for each descriptor: if this call reports it, the next fdatasync succeeds.
  absl::Status AwaitWriteback(uint64_t offset, uint64_t size) override {
    const int result =
        ::sync_file_range(descriptor_.number(), static_cast<off_t>(offset), static_cast<off_t>(size),
                          SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
    // With these errors, the system does not support or allow the call, and nothing is lost.
    const bool has_no_effect = errno == ENOSYS || errno == EINVAL || errno == ESPIPE || errno == EPERM;
    return result == 0 || has_no_effect ? absl::OkStatus() : SyncError(errno);
  }

  void DropCache() override { (void)::posix_fadvise(descriptor_.number(), 0, 0, POSIX_FADV_DONTNEED); }

  absl::Status Truncate(uint64_t size) override {
    int result;
    do {
      result = ::ftruncate(descriptor_.number(), static_cast<off_t>(size));
    } while (result != 0 && errno == EINTR);
    return result == 0 ? absl::OkStatus() : ErrorOf(errno, "truncate", path_);
  }

  absl::Status Allocate(uint64_t size) override {
    int error;
    do {
      error = ::posix_fallocate(descriptor_.number(), 0, static_cast<off_t>(size));
    } while (error == EINTR);
    return error == 0 ? absl::OkStatus() : ErrorOf(error, "allocate", path_);
  }

  absl::StatusOr<uint64_t> Size() override {
    struct stat facts;
    if (::fstat(descriptor_.number(), &facts) != 0) return ErrorOf(errno, "stat", path_);
    return static_cast<uint64_t>(facts.st_size);
  }

  absl::StatusOr<uint64_t> ModifiedAt() override {
    struct stat facts;
    if (::fstat(descriptor_.number(), &facts) != 0) return ErrorOf(errno, "stat", path_);
    return static_cast<uint64_t>(facts.st_mtim.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(facts.st_mtim.tv_nsec);
  }

  const std::string& path() const override { return path_; }

  // The open descriptor keeps the inode's number from being reused.
  bool IsAt(const std::string& path) override {
    struct stat named, own;
    if (::stat(path.c_str(), &named) != 0) return errno != ENOENT && errno != ENOTDIR;
    return ::fstat(descriptor_.number(), &own) != 0 || (own.st_dev == named.st_dev && own.st_ino == named.st_ino);
  }

 private:
  // Always Internal, even if the disk is full: like any failed sync it has lost writes, so the caller must not treat it
  // as a full disk and retry.
  absl::Status SyncError(int error) const {
    return absl::InternalError("sync " + path_ + ": " + std::generic_category().message(error));
  }

  Descriptor descriptor_;
  std::string path_;
  const Syncs syncs_;
};

class PosixLock : public FileLock {
 public:
  explicit PosixLock(Descriptor descriptor) : descriptor_(std::move(descriptor)) {}

 private:
  Descriptor descriptor_;
};

// The PID namespace of this process. Each container has its own, and process ids are meaningful only within one.
std::string ProcessNamespace() {
  char name[64];
  const ssize_t size = ::readlink("/proc/self/ns/pid", name, sizeof(name));
  return size <= 0 ? "" : std::string(name, static_cast<size_t>(size));
}

// Describes the process that wrote "<id> <namespace>" into the lock file; empty if it cannot be identified.
std::string HolderOf(int descriptor) {
  char text[96];
  const ssize_t size = ::pread(descriptor, text, sizeof(text) - 1, 0);
  if (size <= 0) return "";
  text[size] = '\0';
  char* end = nullptr;
  const long id = std::strtol(text, &end, 10);
  if (id <= 0) return "";
  const std::string home = *end == ' ' ? std::string(end + 1, std::strcspn(end + 1, "\n")) : "";
  if (!home.empty() && home != ProcessNamespace()) return "process id " + std::to_string(id) + " of another container";
  const bool gone = ::kill(static_cast<pid_t>(id), 0) != 0 && errno == ESRCH;
  return gone ? "" : "process id " + std::to_string(id);
}

// `operation` is LOCK_EX or LOCK_SH. FailedPrecondition if another process holds a conflicting lock.
absl::Status TakeLock(const Descriptor& descriptor, int operation, const std::string& path) {
  int result;
  do {
    result = ::flock(descriptor.number(), operation | LOCK_NB);
  } while (result != 0 && errno == EINTR);
  if (result == 0) return absl::OkStatus();
  if (errno != EWOULDBLOCK) return ErrorOf(errno, "lock", path);
  const std::string holder = HolderOf(descriptor.number());
  return absl::FailedPreconditionError(path + " is held by another process" +
                                       (holder.empty() ? "" : " (" + holder + ")"));
}

absl::Status RefuseChange(const std::string& path) {
  return absl::PermissionDeniedError(path + " cannot be changed: the data directory is opened for reading only");
}

}  // namespace

ssize_t PreadFully(int descriptor, uint64_t offset, char* buffer, size_t size) {
  size_t done = 0;
  while (done < size) {
    const ssize_t count = ::pread(descriptor, buffer + done, size - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return -1;
    if (count == 0) break;
    done += static_cast<size_t>(count);
  }
  return static_cast<ssize_t>(done);
}

absl::StatusOr<std::unique_ptr<File>> PosixFiles::Open(const std::string& path, OpenMode mode) {
  const int flags = mode == OpenMode::kFolder      ? O_RDONLY | O_DIRECTORY
                    : mode == OpenMode::kCreateNew ? O_RDWR | O_CREAT | O_EXCL
                                                   : O_RDWR;
  REGENT_ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, flags));
  return std::make_unique<PosixFile>(std::move(descriptor), path, syncs_);
}

absl::Status PosixFiles::Rename(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return ErrorOf(errno, "rename", from + " to " + to);
  return absl::OkStatus();
}

absl::Status PosixFiles::Remove(const std::string& path) {
  if (::unlink(path.c_str()) != 0) return ErrorOf(errno, "remove", path);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> PosixFiles::List(const std::string& folder) {
  const std::unique_ptr<DIR, int (*)(DIR*)> stream(::opendir(folder.c_str()), ::closedir);
  if (stream == nullptr) return ErrorOf(errno, "list", folder);
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    const std::string name = entry->d_name;
    if (name != "." && name != "..") names.push_back(name);
  }
  if (errno != 0) return ErrorOf(errno, "list", folder);
  std::sort(names.begin(), names.end());
  return names;
}

absl::StatusOr<bool> PosixFiles::Exists(const std::string& path) {
  struct stat facts;
  if (::stat(path.c_str(), &facts) == 0) return true;
  if (errno == ENOENT || errno == ENOTDIR) return false;
  return ErrorOf(errno, "stat", path);
}

absl::Status PosixFiles::CreateFolder(const std::string& folder) {
  if (::mkdir(folder.c_str(), kFolderMode) == 0) return absl::OkStatus();
  const int error = errno;
  struct stat facts;
  if (error == EEXIST && ::stat(folder.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode)) return absl::OkStatus();
  if (error != EEXIST && error != ENOTDIR) return ErrorOf(error, "create folder", folder);
  // A file is in the place of this folder or of a parent.
  return absl::NotFoundError(ErrorOf(ENOTDIR, "create folder", folder).message());
}

absl::Status PosixFiles::RemoveEmptyFolder(const std::string& folder) {
  if (::rmdir(folder.c_str()) != 0) return ErrorOf(errno, "remove folder", folder);
  return absl::OkStatus();
}

absl::Status PosixFiles::SyncFolder(const std::string& folder) {
  if (syncs_ == Syncs::kSkippedUnsafely) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const Descriptor descriptor, OpenDescriptor(folder, O_RDONLY | O_DIRECTORY));
  int result;
  do {
    result = ::fsync(descriptor.number());
  } while (result != 0 && errno == EINTR);
  if (result == 0) return absl::OkStatus();
  const int error = errno;
  const std::string message = "sync folder " + folder + ": " + std::generic_category().message(error);
  const bool cannot_sync = error == EINVAL || error == EROFS || error == ENOTSUP || error == ENOSYS;
  return cannot_sync ? absl::UnimplementedError(message) : absl::InternalError(message);
}

absl::StatusOr<uint64_t> PosixFiles::FreeBytes(const std::string& folder) {
  struct statvfs facts;
  if (::statvfs(folder.c_str(), &facts) != 0) return ErrorOf(errno, "get the free space of", folder);
  return facts.f_blocks == 0 ? kUnknownFreeBytes : uint64_t{facts.f_bavail} * facts.f_frsize;
}

absl::StatusOr<std::unique_ptr<FileLock>> PosixFiles::Lock(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_RDWR | O_CREAT));
  REGENT_RETURN_IF_ERROR(TakeLock(descriptor, LOCK_EX, path));
  // Used only for error messages, so a failure to write it, for example on a full disk, is ignored.
  const std::string holder = std::to_string(::getpid()) + " " + ProcessNamespace() + "\n";
  if (::ftruncate(descriptor.number(), 0) == 0) {
    [[maybe_unused]] const ssize_t ignored = ::pwrite(descriptor.number(), holder.data(), holder.size(), 0);
  }
  return std::make_unique<PosixLock>(std::move(descriptor));
}

absl::StatusOr<std::unique_ptr<File>> ReadOnlyPosixFiles::Open(const std::string& path, OpenMode mode) {
  if (mode == OpenMode::kCreateNew) return RefuseChange(path);
  REGENT_ASSIGN_OR_RETURN(Descriptor descriptor, OpenDescriptor(path, O_RDONLY));
  return std::make_unique<PosixFile>(std::move(descriptor), path, Syncs::kDone);
}

absl::Status ReadOnlyPosixFiles::Rename(const std::string& from, const std::string&) { return RefuseChange(from); }

absl::Status ReadOnlyPosixFiles::Remove(const std::string& path) { return RefuseChange(path); }

absl::Status ReadOnlyPosixFiles::CreateFolder(const std::string& folder) { return RefuseChange(folder); }

absl::Status ReadOnlyPosixFiles::RemoveEmptyFolder(const std::string& folder) { return RefuseChange(folder); }

absl::Status ReadOnlyPosixFiles::SyncFolder(const std::string&) { return absl::OkStatus(); }

absl::StatusOr<std::unique_ptr<FileLock>> ReadOnlyPosixFiles::Lock(const std::string& path) {
  absl::StatusOr<Descriptor> descriptor = OpenDescriptor(path, O_RDONLY);
  if (absl::IsNotFound(descriptor.status())) return std::make_unique<FileLock>();
  if (!descriptor.ok()) return descriptor.status();
  REGENT_RETURN_IF_ERROR(TakeLock(*descriptor, LOCK_SH, path));
  return std::make_unique<PosixLock>(*std::move(descriptor));
}

}  // namespace regent::storage
