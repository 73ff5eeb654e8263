#include "server/cli/setup/service.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <memory>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/setup/service_settings.h"
#include "server/cli/setup/unit_text.h"
#include "storage/disk/posix_files.h"
#include "storage/disk/sync_ancestors.h"

namespace regent::server {
namespace {

// The unit's text has the first one. Systems with a read-only /usr, such as Flatcar, have the second in their PATH.
constexpr std::array<const char*, 3> kProgramPlaces = {"/usr/local/bin/regent", "/opt/bin/regent",
                                                       "/var/lib/regent-program/regent"};
constexpr const char* kOwnUnit = "/etc/systemd/system/regent.service";
constexpr std::array<const char*, 3> kUnits = {kOwnUnit, "/usr/lib/systemd/system/regent.service",
                                               "/lib/systemd/system/regent.service"};

// Starts a program without its output. Returns -1 if it cannot be started.
pid_t Spawn(std::vector<std::string> words) {
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO}) {
    posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_WRONLY, 0);
  }
  pid_t started = -1;
  const int error = posix_spawnp(&started, arguments[0], &actions, nullptr, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  return error == 0 ? started : -1;
}

// Returns whether the program has succeeded.
bool Run(std::vector<std::string> words) {
  const pid_t started = Spawn(std::move(words));
  int status = 0;
  return started > 0 && waitpid(started, &status, 0) == started && status == 0;
}

absl::Status CannotInstall(const std::string& path, const std::string& why) {
  return absl::PermissionDeniedError("cannot install " + path + ": " + why);
}

// The service's user must be able to enter new directories, whatever the caller's umask is.
std::error_code CreatePublicFolders(const std::filesystem::path& folder) {
  std::error_code error;
  const mode_t before = umask(S_IWGRP | S_IWOTH);
  std::filesystem::create_directories(folder, error);
  umask(before);
  return error;
}

// A rename also works while the old program runs.
std::error_code CopyProgram(const std::filesystem::path& target) {
  constexpr const char* kOwn = "/proc/self/exe";
  std::error_code ignored;
  if (std::filesystem::equivalent(kOwn, target, ignored)) return {};
  const std::string copy = target.string() + ".new";
  std::error_code error = CreatePublicFolders(target.parent_path());
  if (!error) std::filesystem::copy_file(kOwn, copy, std::filesystem::copy_options::overwrite_existing, error);
  if (!error) std::filesystem::permissions(copy, std::filesystem::perms(0755), error);
  if (!error && access(copy.c_str(), X_OK) != 0) error.assign(errno, std::generic_category());  // mounted with noexec
  if (!error) std::filesystem::rename(copy, target, error);
  if (error) {
    std::filesystem::remove(copy, ignored);
    return error;
  }
  // After a power failure, the unit must not name an incomplete file.
  const OwnedFd file(open(target.c_str(), O_RDONLY | O_CLOEXEC));
  return {syncfs(file.get()) == 0 ? 0 : errno, std::generic_category()};
}

// Returns the path of the installed program.
absl::StatusOr<std::string> InstallProgram() {
  std::string obstacles;
  for (const char* target : kProgramPlaces) {
    const std::error_code error = CopyProgram(target);
    if (!error) return target;
    absl::StrAppend(&obstacles, target, ": ", error.message(), ". ");
  }
  return CannotInstall("the program", obstacles + "One of these places must be writable and have 50 MB free");
}

// As in deploy/debian/postinst. Some systems have no systemd-sysusers.
absl::Status CreateUser() {
  if (Run({"systemd-sysusers", "--inline", "u regent - Regent /var/lib/regent"}) || Run({"id", "regent"}) ||
      Run({"useradd", "--system", "--user-group", "--home-dir=/var/lib/regent", "--shell=/bin/false", "regent"})) {
    return absl::OkStatus();
  }
  return CannotInstall("the user regent",
                       "both systemd-sysusers and useradd fail. Create this system user, and run the command again");
}

// systemctl does not sync the link that it creates.
absl::Status EnableService() {
  if (!Run({"systemctl", "enable", "regent"})) return absl::UnavailableError("systemctl cannot enable the service");
  storage::PosixFiles files;
  return storage::SyncAncestors(files, "/etc/systemd/system/multi-user.target.wants");
}

}  // namespace

// The directory that systemd's sd_booted() looks for, too.
bool HasSystemd() { return access("/run/systemd/system", F_OK) == 0; }

absl::StatusOr<std::string> InstallService() {
  for (const char* unit : kUnits) {
    if (access(unit, F_OK) == 0) return std::string();
  }
  REGENT_ASSIGN_OR_RETURN(std::string program, InstallProgram());
  REGENT_RETURN_IF_ERROR(CreateUser());
  REGENT_RETURN_IF_ERROR(WritePrivateFile(kOwnUnit, absl::StrReplaceAll(kUnitText, {{kProgramPlaces[0], program}})));
  if (chmod(kOwnUnit, 0644) != 0) return CannotInstall(kOwnUnit, SystemError(errno));
  Run({"systemctl", "daemon-reload"});
  return program;
}

ServiceStart::ServiceStart(bool has_new_settings) {
  if (const absl::Status enabled = EnableService(); !enabled.ok()) {
    std::cerr << "Warning: Regent may not start after a reboot: " << enabled.message()
              << ". Run \"systemctl enable regent\".\n";
  }
  systemctl_ = Spawn({"systemctl", has_new_settings ? "restart" : "start", "regent"});
}

ServiceStart::~ServiceStart() = default;

std::optional<absl::Status> ServiceStart::Result() {
  int status = 0;
  if (systemctl_ > 0 && waitpid(systemctl_, &status, WNOHANG) == 0) return std::nullopt;
  const bool succeeded = systemctl_ > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0;
  if (succeeded) return absl::OkStatus();
  const std::string why = StatusOfService();
  return absl::UnavailableError(why.empty() ? "the service does not start; journalctl --unit=regent shows its log"
                                            : why);
}

void StopService() { Run({"systemctl", "stop", "regent"}); }

void StartMount(const std::string& point) {
  Run({"systemctl", "daemon-reload"});
  Run({"systemctl", "start", "--", point});
}

std::string StatusOfService() {
  const std::unique_ptr<FILE, int (*)(FILE*)> output(
      popen("systemctl show --property=StatusText --value regent 2>/dev/null", "r"), &pclose);
  std::array<char, 4096> text{};
  if (output == nullptr || fgets(text.data(), text.size(), output.get()) == nullptr) return "";
  const std::string line = text.data();
  return line.substr(0, line.find('\n'));
}

}  // namespace regent::server
