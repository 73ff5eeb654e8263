#include "server/cli/service.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <system_error>
#include <vector>

#include "api/contract/status_macros.h"
#include "server/cli/service_settings.h"
#include "server/cli/unit_text.h"
#include "server/runtime/system_error.h"

namespace regent::server {
namespace {

constexpr const char* kProgram = "/usr/local/bin/regent";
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

void Run(std::vector<std::string> words) {
  const pid_t started = Spawn(std::move(words));
  if (started > 0) waitpid(started, nullptr, 0);
}

absl::Status CannotInstall(const std::string& path, const std::string& why) {
  return absl::PermissionDeniedError("cannot install " + path + ": " + why);
}

absl::Status InstallProgram() {
  std::error_code error;
  const std::filesystem::path own = std::filesystem::read_symlink("/proc/self/exe", error);
  if (!error && own == kProgram) return absl::OkStatus();
  // A rename also works while the old program runs.
  const std::string copy = std::string(kProgram) + ".new";
  if (!error) std::filesystem::copy_file(own, copy, std::filesystem::copy_options::overwrite_existing, error);
  if (!error) std::filesystem::permissions(copy, std::filesystem::perms(0755), error);
  if (!error) std::filesystem::rename(copy, kProgram, error);
  return error ? CannotInstall(kProgram, error.message()) : absl::OkStatus();
}

}  // namespace

// The directory that systemd's sd_booted() looks for, too.
bool HasSystemd() { return access("/run/systemd/system", F_OK) == 0; }

absl::Status InstallService() {
  for (const char* unit : kUnits) {
    if (access(unit, F_OK) == 0) return absl::OkStatus();
  }
  REGENT_RETURN_IF_ERROR(InstallProgram());
  Run({"systemd-sysusers", "--inline", "u regent - Regent /var/lib/regent"});  // as in deploy/debian/postinst
  REGENT_RETURN_IF_ERROR(WritePrivateFile(kOwnUnit, kUnitText));
  if (chmod(kOwnUnit, 0644) != 0) return CannotInstall(kOwnUnit, SystemError(errno));
  Run({"systemctl", "daemon-reload"});
  return absl::OkStatus();
}

ServiceStart::ServiceStart(bool has_new_settings) {
  Run({"systemctl", "enable", "regent"});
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

std::string StatusOfService() {
  const std::unique_ptr<FILE, int (*)(FILE*)> output(
      popen("systemctl show --property=StatusText --value regent 2>/dev/null", "r"), &pclose);
  std::array<char, 4096> text{};
  if (output == nullptr || fgets(text.data(), text.size(), output.get()) == nullptr) return "";
  const std::string line = text.data();
  return line.substr(0, line.find('\n'));
}

}  // namespace regent::server
