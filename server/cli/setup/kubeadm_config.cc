#include "server/cli/setup/kubeadm_config.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <iostream>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/substitute.h"
#include "server/admin/operator_commands.h"
#include "server/base/config/url.h"
#include "server/base/runtime/json_log.h"
#include "server/cli/command_line.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"

namespace regent::server {
namespace {

const Command& KubeadmCommand() {
  static const Command kCommand = {
      .name = "kubeadm",
      .arguments = "ENDPOINT",
      .summary = "Print a configuration for kubeadm init.",
      .details =
          "With it, each API server uses the node on its machine. Run regent init first. ENDPOINT is HOST:PORT of the\n"
          "load balancer, or the name, through which all machines reach the API servers.\n",
      .examples = "  regent kubeadm kubernetes.example:6443 >kubeadm.yaml\n",
      .flags = {},
      .words = {},
      .asks_server = false};
  return kCommand;
}

bool IsEndpoint(const std::string& text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view(".-:[]").find(c) != std::string_view::npos;
  };
  // Without a port, kubeadm uses that of the API server.
  const absl::StatusOr<Url> url = ParseUrl("https://" + text + (text.contains(':') ? "" : ":6443"));
  return std::ranges::all_of(text, is_plain) && url.ok() && !url->host.empty() && url->port > 0 &&
         url->port <= UINT16_MAX;
}

}  // namespace

SubCommand KubeadmConfigCommand() { return DescribeCommand(KubeadmCommand(), {}); }

std::string KubeadmConfig(const std::string& socket, const std::string& endpoint) {
  constexpr const char* kText = R"(apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration:
  ignorePreflightErrors: [ExternalEtcdVersion]  # this check cannot use a socket
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: $0
etcd:
  external:
    endpoints: [$1]
apiServer:
  extraVolumes:
    - name: regent
      hostPath: $2
      mountPath: $2
      pathType: Directory  # DirectoryOrCreate would give it to root, and Regent could not use it
)";
  return absl::Substitute(kText, JsonString(endpoint), JsonString("unix://" + socket),
                          JsonString(std::filesystem::path(socket).parent_path().string()));
}

int RunKubeadmConfig(const std::vector<std::string>& words) {
  const Command& command = KubeadmCommand();
  SplitArguments split = Split(command, words);
  if (split.help) {
    std::cout << HelpText(command, {});
    return kExitDone;
  }
  if (split.error.empty() && (split.words.size() != 1 || !IsEndpoint(split.words[0]))) {
    split.error =
        "name the endpoint of the control plane as HOST:PORT, such as kubernetes.example:6443 or [fd00::1]:6443";
  }
  if (!split.error.empty()) {
    std::cerr << UsageErrorText(command.name, split.error);
    return kExitNoAnswer;
  }
  const absl::StatusOr<EnvironmentFile> settings = ReadServiceSettings(kServiceSettings);
  const std::string socket = settings.ok() ? ClientSocketOf(*settings) : "";
  std::error_code ignored;
  if (!std::filesystem::is_socket(socket, ignored)) {
    std::cerr << "regent kubeadm: "
              << (settings.ok() ? "there is no socket " + socket + ": run regent init first, and this command as root"
                                : std::string(settings.status().message()))
              << "\n";
    return kExitNot;
  }
  std::cout << KubeadmConfig(socket, split.words[0]);
  return kExitDone;
}

}  // namespace regent::server
