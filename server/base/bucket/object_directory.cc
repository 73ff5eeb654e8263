#include "server/base/bucket/object_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <mntent.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/runtime/system_error.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr const char* kStagingFolder = ".regent/";
constexpr int64_t kLeftoverSeconds = 3600;
constexpr int kFolderDepthMax = 4;  // ends loops of symbolic links

struct FolderCloser {
  void operator()(DIR* folder) const { closedir(folder); }
};

bool IsNameSegment(std::string_view name) {
  return std::all_of(name.begin(), name.end(), [](char c) { return absl::ascii_isalnum(c) || c == '-'; });
}

bool IsInTimeline(const std::string& name) { return storage::FromHex(name.substr(0, name.find('/'))).has_value(); }

bool IsFolderEntry(DIR* folder, const dirent& entry) {
  if (entry.d_type != DT_UNKNOWN && entry.d_type != DT_LNK) return entry.d_type == DT_DIR;
  struct stat status {};
  return fstatat(dirfd(folder), entry.d_name, &status, 0) == 0 && S_ISDIR(status.st_mode);
}

bool MayLeadToNames(const std::string& entry, const std::string& prefix, const std::string& after) {
  const bool is_folder = entry.ends_with('/');
  return (entry.starts_with(prefix) || (is_folder && prefix.starts_with(entry))) &&
         (entry > after || (is_folder && after.starts_with(entry)));
}

// Some file systems have no owners, so failures do not count.
void InheritAccess(int fd, const struct stat& root, mode_t mask) {
  std::ignore = fchown(fd, static_cast<uid_t>(-1), root.st_gid);
  std::ignore = fchmod(fd, (root.st_mode | S_IRWXU) & mask);
}

bool IsHiddenFromService(const std::string& root) {
  const std::string top = root.substr(0, root.find('/', 1));
  return top == "/home" || top == "/root" || top == "/tmp" || root.starts_with("/var/tmp");
}

bool SharesDeviceWithParent(const std::string& folder) {
  struct stat own {};
  struct stat parent {};
  return stat(folder.c_str(), &own) == 0 && stat((folder + "..").c_str(), &parent) == 0 && own.st_dev == parent.st_dev;
}

}  // namespace

absl::Status CheckMountTable(const std::string& root, const std::string& table_path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> table(setmntent(table_path.c_str(), "r"), endmntent);
  mntent entry{};
  std::array<char, 4096> line{};
  while (table != nullptr && getmntent_r(table.get(), &entry, line.data(), line.size()) != nullptr) {
    std::string point = entry.mnt_dir;
    if (!point.ends_with('/')) point += '/';
    const bool is_bound = hasmntopt(&entry, "bind") != nullptr || hasmntopt(&entry, "rbind") != nullptr;
    if (point != "/" && !is_bound && (root + "/").starts_with(point) && SharesDeviceWithParent(point)) {
      return absl::FailedPreconditionError(absl::StrCat(
          table_path, " lists ", entry.mnt_dir, ", but nothing is mounted there: mount it, or remove that entry"));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<int64_t> ObjectDirectory::Put(const std::string& name, std::string_view bytes) const {
  struct stat root {};
  if (stat(root_.c_str(), &root) != 0) return Failure("write to");
  if (absl::Status mounted = CheckMounted(); !mounted.ok()) {
    if (!name.starts_with(kProbePrefix)) return mounted;
    REGENT_RETURN_IF_ERROR(CheckMountTable(root_, "/etc/fstab"));
  }
  REGENT_RETURN_IF_ERROR(MakeFolder(kStagingFolder, root));
  const std::string temporary = PathOf(kStagingFolder + UniqueSuffix());
  absl::StatusOr<int64_t> time = WriteFile(temporary, bytes, root);
  if (absl::Status published = time.ok() ? Publish(temporary, name, root) : time.status(); !published.ok()) {
    unlink(temporary.c_str());
    return published;
  }
  RemoveLeftovers(*time);
  return time;
}

absl::StatusOr<std::string> ObjectDirectory::Get(const std::string& name, size_t bytes_max) const {
  const OwnedFd file(open(PathOf(name).c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 && errno == ENOENT) {
    REGENT_RETURN_IF_ERROR(CheckMounted());
    return absl::NotFoundError("the object " + name + " is missing in " + root_);
  }
  struct stat status {};
  if (file.get() < 0 || fstat(file.get(), &status) != 0) return Failure("read from");
  const auto size = static_cast<size_t>(status.st_size);
  if (size > bytes_max)
    return absl::DataLossError(
        absl::StrCat("the object ", name, " is damaged: it has more than ", bytes_max, " bytes"));
  std::string bytes;
  bytes.reserve(size);
  for (size_t at = 0; at < size; at += waiter_->piece_bytes()) {
    const size_t count = std::min(size - at, waiter_->piece_bytes());
    if (!AppendFromFile(file.get(), count, bytes)) return Failure("read from");
    REGENT_RETURN_IF_ERROR(waiter_->Advance(count));
  }
  return bytes;
}

absl::StatusOr<ObjectDirectory::Listing> ObjectDirectory::List(const std::string& prefix, const std::string& after,
                                                               size_t count_max,
                                                               std::deque<std::string> following) const {
  if (following.empty()) {
    REGENT_ASSIGN_OR_RETURN(following, ReadFolder("", prefix, after));
  }
  storage::ListedPage page;
  while (!following.empty() && !page.has_more) {
    REGENT_RETURN_IF_ERROR(waiter_->Advance(0));
    const std::string name = std::move(following.front());
    following.pop_front();
    struct stat status {};
    if (name.ends_with('/')) {
      REGENT_ASSIGN_OR_RETURN(auto entries, ReadFolder(name, prefix, after));
      std::move(entries.rbegin(), entries.rend(), std::front_inserter(following));
    } else if (stat(PathOf(name).c_str(), &status) != 0) {
      if (errno != ENOENT && IsInTimeline(name)) return Failure("list");
    } else if (page.objects.size() < count_max) {
      page.objects.push_back({name, static_cast<uint64_t>(status.st_size)});
    } else {
      following.push_front(name);
      page.has_more = true;
    }
  }
  REGENT_RETURN_IF_ERROR(CheckMounted());
  return Listing{std::move(page), std::move(following)};
}

absl::Status ObjectDirectory::Delete(const std::string& name) const {
  if (unlink(PathOf(name).c_str()) == 0) return absl::OkStatus();
  return errno == ENOENT ? CheckMounted() : Failure("delete from");
}

absl::Status ObjectDirectory::CheckMounted() const {
  if (access(PathOf(kStagingFolder).c_str(), F_OK) == 0) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const auto entries, ReadFolder(""));
  if (std::any_of(entries.begin(), entries.end(), IsInTimeline)) return absl::OkStatus();
  return absl::FailedPreconditionError("the directory " + root_ +
                                       " holds no archive: check that the share is mounted there on every node; if it "
                                       "was emptied, run \"regent archive start\" again");
}

absl::Status ObjectDirectory::MakeFolder(const std::string& folder, const struct stat& root) const {
  std::string path = PathOf(folder);
  if (path.ends_with('/')) path.pop_back();  // O_NOFOLLOW would have no effect
  if (mkdir(path.c_str(), (root.st_mode | S_IRWXU) & 0777) != 0)
    return errno == EEXIST ? absl::OkStatus() : Failure("write to");
  const OwnedFd made(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  InheritAccess(made.get(), root, 0777 | S_ISVTX);
  return absl::OkStatus();
}

absl::StatusOr<int64_t> ObjectDirectory::WriteFile(const std::string& path, std::string_view bytes,
                                                   const struct stat& root) const {
  OwnedFd file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() < 0) return Failure("write to");
  InheritAccess(file.get(), root, 0644);
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, waiter_->piece_bytes());
    bytes.remove_prefix(piece.size());
    if (!WriteToFile(file.get(), piece)) return Failure("write to");
    // Each piece leaves the cache at once. Otherwise fsync would send them all, with neither a rate limit nor visible progress.
    constexpr unsigned kWriteAndWait = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    if (!bytes.empty() && sync_file_range(file.get(), 0, 0, kWriteAndWait) != 0 && errno != ENOSYS)
      return Failure("write to");
    REGENT_RETURN_IF_ERROR(waiter_->Advance(piece.size()));
  }
  struct stat status {};
  if (fsync(file.get()) != 0 || fstat(file.get(), &status) != 0 || close(file.Release()) != 0)
    return Failure("write to");
  return status.st_mtime;
}

absl::Status ObjectDirectory::Publish(const std::string& temporary, const std::string& name,
                                      const struct stat& root) const {
  std::vector<std::string> folders = {""};
  for (size_t slash = name.find('/'); slash != std::string::npos; slash = name.find('/', slash + 1)) {
    REGENT_RETURN_IF_ERROR(MakeFolder(folders.emplace_back(name, 0, slash), root));
  }
  if (rename(temporary.c_str(), PathOf(name).c_str()) != 0) return Failure("write to");
  // Also the folders that existed: their creator may have crashed before it synced them.
  for (const std::string& folder : folders) {
    if (!SyncDirectoryAt(PathOf(folder))) return Failure("write to");
  }
  return absl::OkStatus();
}

// If a clock has jumped, this may remove a file that is being written. That write fails, and is repeated.
void ObjectDirectory::RemoveLeftovers(int64_t now) const {
  for (const std::string& name : ReadFolder(kStagingFolder).value_or(std::deque<std::string>())) {
    struct stat status {};
    const bool is_ours = storage::FromHex(name.substr(name.find('/') + 1)).has_value();
    if (is_ours && stat(PathOf(name).c_str(), &status) == 0 && std::abs(now - status.st_mtime) > kLeftoverSeconds)
      unlink(PathOf(name).c_str());
  }
}

absl::StatusOr<std::deque<std::string>> ObjectDirectory::ReadFolder(const std::string& folder,
                                                                    const std::string& prefix,
                                                                    const std::string& after) const {
  std::deque<std::string> entries;
  if (std::count(folder.begin(), folder.end(), '/') > kFolderDepthMax) return entries;
  const std::unique_ptr<DIR, FolderCloser> stream(opendir(PathOf(folder).c_str()));
  if (stream == nullptr) {
    // Other programs may keep private directories on the same share.
    if (!folder.empty() && (errno == ENOENT || (errno == EACCES && !IsInTimeline(folder)))) return entries;
    return Failure("list");
  }
  while (true) {
    REGENT_RETURN_IF_ERROR(waiter_->Advance(0));
    errno = 0;
    const dirent* const entry = readdir(stream.get());
    if (entry == nullptr) break;
    if (!IsNameSegment(entry->d_name)) continue;
    std::string name = absl::StrCat(folder, entry->d_name, IsFolderEntry(stream.get(), *entry) ? "/" : "");
    if (MayLeadToNames(name, prefix, after)) entries.push_back(std::move(name));
  }
  if (errno != 0) return Failure("list");
  std::sort(entries.begin(), entries.end());
  entries.erase(std::unique(entries.begin(), entries.end()),
                entries.end());  // a file that is replaced may appear twice
  return entries;
}

absl::Status ObjectDirectory::Failure(const char* action) const {
  const int error = errno;
  const std::string cause = absl::StrCat("cannot ", action, " the directory ", root_, ": ", SystemError(error));
  const char* const hidden =
      IsHiddenFromService(root_) ? "; the systemd service cannot see /home, /root, /tmp and /var/tmp" : "";
  switch (error) {
    case ENOENT:
    case ENOTDIR:
      if (access(PathOf("").c_str(), F_OK) == 0) return absl::UnavailableError(cause);
      return absl::FailedPreconditionError(
          cause + ": check that the share is mounted on every node, and create the directory in it" + hidden);
    case EACCES:
    case EPERM:
      return absl::PermissionDeniedError(absl::StrCat(
          cause, ": give user ", geteuid(), " access, as with \"chown -R ", geteuid(), " ", root_,
          "\"; if the user's ID differs between nodes, make the directory writable for a group that they share",
          hidden));
    case EROFS:
      if (PathOf("").starts_with("/var/backups/regent/")) {
        return absl::FailedPreconditionError(
            cause + ": mount it for writing, and restart the service if it is older than the directory");
      }
      return absl::FailedPreconditionError(cause +
                                           ": mount it for writing; under systemd, run \"systemctl edit regent\" on "
                                           "every node, add the lines [Service] and ReadWritePaths=\"-" +
                                           root_ + "\", and restart the service");
    case ENOSPC:
    case EDQUOT:
      return absl::UnavailableError(cause + ": free disk space there, or lower archive-keep");
    default:
      return absl::UnavailableError(cause);
  }
}

}  // namespace regent::server
