#include "server/cli/control.h"

#include <sys/stat.h>

#include <filesystem>
#include <iostream>
#include <system_error>
#include <utility>

#include "server/cli/control_arguments.h"
#include "server/cli/control_client.h"
#include "server/cli/service.h"
#include "server/cli/service_settings.h"
#include "server/config/help.h"
#include "server/control/control_socket.h"
#include "server/control/operator_commands.h"

namespace regent::server {
namespace {

std::string Find(const std::map<std::string, std::string>& environment, const std::string& name) {
  const auto found = environment.find(name);
  return found == environment.end() ? "" : found->second;
}

// With --wait, the server may still be starting, or restarting.
absl::StatusOr<ControlResponse> Send(const std::string& socket, const ControlRequest& request) {
  if (!request.awaits_server) return SendToControlSocket(socket, request);
  return PollControlSocket(socket, request, [](const ControlResponse&) { return true; }, {request.timeout});
}

// `regent recover --yes` restarts the server. The command ends when it serves again, so that the next one finds it.
int AwaitRecovery(const std::string& socket) {
  constexpr std::chrono::seconds kPatience{60};
  const absl::StatusOr<ControlResponse> response =
      Send(socket,
           {.method = "GET", .target = "/status?wait=synced&timeout=60s", .timeout = kPatience, .awaits_server = true});
  if (response.ok() && response->exit_code == kExitDone) return kExitDone;
  std::cerr << "regent recover: the server does not serve yet; its log says why\n";
  return kExitNot;
}

}  // namespace

std::string FindDataDirectory(const std::map<std::string, std::string>& environment) {
  if (std::string named = Find(environment, "ETCD_DATA_DIR"); !named.empty()) return named;
  const std::string name = Find(environment, "ETCD_NAME");
  const std::string in_current = (name.empty() ? "default" : name) + ".etcd";
  struct stat entry {};
  if (stat(in_current.c_str(), &entry) == 0) return in_current;
  const absl::StatusOr<EnvironmentFile> service = ReadServiceSettings(kServiceSettings);
  return service.ok() ? DirectoryIn(*service, "ETCD_DATA_DIR", kDataDirectory) : kDataDirectory;
}

// A server that has its socket elsewhere leaves none in its data directory.
std::string FindControlSocket(const ControlRequest& request, const std::map<std::string, std::string>& environment) {
  if (!request.socket.empty()) return request.socket;
  const std::string data_dir = request.data_dir.empty() ? FindDataDirectory(environment) : request.data_dir;
  std::error_code ignored;
  if (std::filesystem::exists(ControlSocketPath(data_dir), ignored)) return ControlSocketPath(data_dir);
  std::string given = Find(environment, "ETCD_CONTROL_SOCKET");
  const absl::StatusOr<EnvironmentFile> service = ReadServiceSettings(kServiceSettings);
  if (given.empty() && service.ok() &&
      std::filesystem::equivalent(data_dir, DirectoryIn(*service, "ETCD_DATA_DIR", kDataDirectory), ignored)) {
    given = DirectoryIn(*service, "ETCD_CONTROL_SOCKET");
  }
  return ControlSocketPath(data_dir, given);
}

int RunControl(std::string_view name, const std::vector<std::string>& words,
               const std::map<std::string, std::string>& environment) {
  const ParsedControl parsed = ParseControl(name, words);
  if (parsed.help) {
    std::cout << ControlHelp(name);
    return kExitDone;
  }
  if (!parsed.request) {
    std::cerr << UsageErrorText(name, parsed.error);
    return kExitNoAnswer;
  }
  const std::string socket = FindControlSocket(*parsed.request, environment);
  const int exit_code = SendAndPrint(name, socket, *parsed.request);
  return name == "recover" && exit_code == kExitDone ? AwaitRecovery(socket) : exit_code;
}

int SendAndPrint(std::string_view name, const std::string& socket, const ControlRequest& request) {
  const absl::StatusOr<ControlResponse> response = Send(socket, request);
  if (!response.ok()) {
    std::cerr << "regent " << name << ": " << response.status().message() << "\n";
    return kExitNoAnswer;
  }
  constexpr int kOk = 200, kUnknownPath = 404;
  if (response->status == kUnknownPath) {
    std::cerr << "regent " << name << ": " << kOlderServer << "\n";
    return kExitNoAnswer;
  }
  (response->status == kOk ? std::cout : std::cerr) << response->body;
  return response->exit_code;
}

}  // namespace regent::server
