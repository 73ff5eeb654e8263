#include "server/cli/setup/service_settings.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>

#include "server/base/config/healing_defaults.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/system_error.h"
#include "storage/disk/posix_files.h"
#include "storage/disk/sync_ancestors.h"

namespace regent::server {
namespace {

constexpr size_t kSmallFileBytesMax = 1 << 20;

}  // namespace

absl::StatusOr<EnvironmentFile> ReadServiceSettings(const std::string& path) {
  const auto refuse = [&path](const std::string& why) { return absl::FailedPreconditionError(path + " " + why); };
  if (access(path.c_str(), R_OK) != 0 && errno != ENOENT) return refuse("cannot be read: " + SystemError(errno));
  const std::string text = ReadSmallFile(path);
  if (text.size() >= kSmallFileBytesMax) return refuse("must be smaller than 1 MiB");
  absl::StatusOr<EnvironmentFile> file = ParseEnvironmentFile(text);
  if (!file.ok()) return refuse(std::string(file.status().message()));
  if (!SettingIn(*file, "ETCD_CONFIG_FILE").empty()) {
    return refuse(
        "sets ETCD_CONFIG_FILE, so the server ignores all other variables. Remove it, or set self-healing or join in "
        "that file and start the service with systemctl");
  }
  if (file->variables.contains("ETCD_DATA_DIR") && SettingIn(*file, "ETCD_DATA_DIR").empty()) {
    return refuse(
        "has an empty ETCD_DATA_DIR, which overrides the directory of the service. Name a directory, or remove the "
        "line");
  }
  return file;
}

std::string SettingIn(const EnvironmentFile& file, const std::string& variable, const std::string& otherwise) {
  const auto found = file.variables.find(variable);
  return found == file.variables.end() || found->second.empty() ? otherwise : found->second;
}

std::string DirectoryIn(const EnvironmentFile& file, const std::string& variable, const std::string& otherwise) {
  const std::string path = SettingIn(file, variable, otherwise);
  return path.empty() || path.starts_with("/") ? path : "/" + path;
}

std::string ClientSocketOf(const EnvironmentFile& file) {
  return ClientSocketPath({.data_dir = DirectoryIn(file, "ETCD_DATA_DIR", kDataDirectory),
                           .client_socket = DirectoryIn(file, "ETCD_CLIENT_SOCKET")});
}

std::string ReadSmallFile(const std::string& path) {
  std::string text;
  const OwnedFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  std::array<char, 4096> buffer;
  ssize_t size = 0;
  while (fd.get() >= 0 && text.size() < kSmallFileBytesMax &&
         (size = read(fd.get(), buffer.data(), buffer.size())) > 0) {
    text.append(buffer.data(), static_cast<size_t>(size));
  }
  return text;
}

absl::Status WritePrivateFile(const std::string& path, std::string_view text) {
  const auto fail = [&path] { return absl::PermissionDeniedError("cannot write " + path + ": " + SystemError(errno)); };
  const std::string written = path + ".new";
  unlink(written.c_str());
  const OwnedFd fd(open(written.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (fd.get() < 0) return fail();
  if (write(fd.get(), text.data(), text.size()) != static_cast<ssize_t>(text.size()) || fsync(fd.get()) != 0) {
    return fail();
  }
  if (rename(written.c_str(), path.c_str()) != 0) return fail();
  storage::PosixFiles files;
  return storage::SyncAncestors(files, storage::ParentOf(path));
}

}  // namespace regent::server
