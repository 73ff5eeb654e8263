#include "server/cli/control.h"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <system_error>
#include <utility>

#include "server/admin/control_socket.h"
#include "server/admin/operator_commands.h"
#include "server/base/config/help.h"
#include "server/cli/backup.h"
#include "server/cli/control_arguments.h"
#include "server/cli/control_client.h"
#include "server/cli/output.h"
#include "server/cli/recover.h"
#include "server/cli/setup/kubernetes_invitation.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"
#include "server/cli/status_view.h"

namespace regent::server {
namespace {

std::string Find(const std::map<std::string, std::string>& environment, const std::string& name) {
  const auto found = environment.find(name);
  return found == environment.end() ? "" : found->second;
}

// A setting of the server with this data directory: from the environment, or else from the system service. Empty: unknown.
std::string FindServerPath(const std::string& variable, const std::string& data_dir,
                           const std::map<std::string, std::string>& environment) {
  if (std::string named = Find(environment, variable); !named.empty()) return named;
  const absl::StatusOr<EnvironmentFile> service = ReadServiceSettings(kServiceSettings);
  std::error_code ignored;
  const bool is_own = service.ok() && std::filesystem::equivalent(
                                          data_dir, DirectoryIn(*service, "ETCD_DATA_DIR", kDataDirectory), ignored);
  return is_own ? DirectoryIn(*service, variable) : "";
}

// A server that has its socket elsewhere leaves none in its data directory.
std::string SocketOfDirectory(const std::string& data_dir, const std::map<std::string, std::string>& environment) {
  std::error_code ignored;
  if (std::filesystem::exists(ControlSocketPath(data_dir), ignored)) return ControlSocketPath(data_dir);
  return ControlSocketPath(data_dir, FindServerPath("ETCD_CONTROL_SOCKET", data_dir, environment));
}

std::vector<FlagText> StatusPartFlags() { return WithSocketFlags({{"--json", "  --json           print JSON\n"}}); }

}  // namespace

std::string FindDataDirectory(const std::map<std::string, std::string>& environment) {
  if (std::string named = Find(environment, "ETCD_DATA_DIR"); !named.empty()) return named;
  const std::string name = Find(environment, "ETCD_NAME");
  const std::string in_current = (name.empty() ? "default" : name) + ".etcd";
  const absl::StatusOr<EnvironmentFile> service = ReadServiceSettings(kServiceSettings);
  const std::string of_service = service.ok() ? DirectoryIn(*service, "ETCD_DATA_DIR", kDataDirectory) : kDataDirectory;
  struct stat entry {};
  if (stat(in_current.c_str(), &entry) != 0) return of_service;
  const auto may_run = [&environment](const std::string& data_dir) {
    return MayHaveServer(SocketOfDirectory(data_dir, environment));
  };
  return !may_run(in_current) && may_run(of_service) ? of_service : in_current;
}

std::string FindControlSocket(const ControlRequest& request, const std::map<std::string, std::string>& environment) {
  if (!request.socket.empty()) return request.socket;
  return SocketOfDirectory(request.data_dir.empty() ? FindDataDirectory(environment) : request.data_dir, environment);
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
  const ControlRequest& request = *parsed.request;
  if (name == "status") return ShowStatus(socket, request, environment);
  if (name == "token" && !request.target.starts_with("/token/")) KeepOutputPrivate();
  if (request.kubernetes_ttl.has_value()) return RunKubernetesToken(request);
  if (!request.backup_to.empty())
    return BackUpTo(socket, request.backup_to, request.is_json ? BackupForm::kJson : BackupForm::kText);
  if (name == "backup" && request.method == "POST") {
    const std::string warning = QuorumWarning(socket);
    const int exit_code = SendAndPrint(name, socket, request);
    if (exit_code == kExitDone) std::cerr << warning;  // otherwise, there is no backup to doubt
    return exit_code;
  }
  if (name != "recover") return SendAndPrint(name, socket, request);
  // A socket that was given may be that of another node than the default directory's.
  std::string data_dir = request.data_dir;
  if (data_dir.empty()) data_dir = request.socket.empty() ? FindDataDirectory(environment) : storage::ParentOf(socket);
  return RunRecover(socket, {.data_dir = data_dir, .wal_dir = FindServerPath("ETCD_WAL_DIR", data_dir, environment)},
                    request);
}

int RunStatusPart(const Command& command, const std::vector<std::string>& words,
                  const std::map<std::string, std::string>& environment) {
  SplitArguments parsed = Split(command, words);
  if (parsed.help) {
    std::cout << HelpText(command, StatusPartFlags());
    return kExitDone;
  }
  ControlRequest request{
      .method = "GET", .target = "/" + std::string(command.name), .timeout = std::chrono::seconds(60)};
  std::ranges::replace(request.target, ' ', '/');
  if (!parsed.words.empty()) parsed.error = "unexpected argument \"" + parsed.words[0] + "\"";
  for (const auto& [flag, value] : parsed.flags) {
    if (parsed.error.empty()) parsed.error = SetRequestFlag(flag, value, request);
  }
  if (!parsed.error.empty()) {
    std::cerr << UsageErrorText(command.name, parsed.error);
    return kExitNoAnswer;
  }
  if (request.is_json) request.target += "?format=json";
  return SendAndPrint(command.name, FindControlSocket(request, environment), request);
}

SubCommand DescribeStatusPart(const Command& command) { return DescribeCommand(command, StatusPartFlags()); }

absl::StatusOr<ControlResponse> SendOrAwait(const std::string& socket, const ControlRequest& request) {
  if (!request.awaits_server) return SendToControlSocket(socket, request);
  return PollControlSocket(socket, request, [](const ControlResponse&) { return true; }, {request.timeout});
}

int SendAndPrint(std::string_view name, const std::string& socket, const ControlRequest& request) {
  return PrintResponse(name, SendOrAwait(socket, request));
}

int PrintResponse(std::string_view name, const absl::StatusOr<ControlResponse>& response) {
  if (!response.ok()) {
    std::cerr << "regent " << name << ": " << response.status().message() << "\n";
    return kExitNoAnswer;
  }
  if (response->status == kHttpNotFound) {
    std::cerr << "regent " << name << ": " << kOlderServer << "\n";
    return kExitNoAnswer;
  }
  (response->status == kHttpOk ? std::cout : std::cerr) << response->body;
  return response->exit_code;
}

}  // namespace regent::server
