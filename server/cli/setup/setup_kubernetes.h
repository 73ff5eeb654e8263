// The part of `regent init` and `regent join` that --kubernetes adds. It runs the unmodified kubeadm, so that the machine
// becomes an API server and a worker. The API server uses the Regent node of its machine, and the cluster's endpoint is
// that node's proxy (server/features/kubernetes/api_proxy.h).
//
// The commands never delete anything of Kubernetes. A marker file exists from before kubeadm starts until it has
// succeeded. So a repeated command can tell its own failed attempt, which it resumes, from a finished machine and from
// a foreign cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/environment_file.h"
#include "server/base/net/own_address.h"
#include "server/cli/command_line.h"
#include "server/cli/setup/kubeadm_settings.h"

namespace regent::server {

inline constexpr char kProxyPortVariable[] = "ETCD_KUBERNETES_PROXY_PORT";
// The port that the service's settings name for the proxy, or else the default.
std::string ProxyPortIn(const EnvironmentFile& settings);

struct KubernetesPlan {
  std::string config_path;  // empty: the operator has no configuration for kubeadm
  bool has_ten_year_certificates = false;
};
// Sets `plan` if the arguments have --kubernetes. Returns what is wrong with them, if anything.
std::string PlanKubernetes(const SplitArguments& arguments, std::optional<KubernetesPlan>& plan);

// Parts of the commands' output, in whole lines. Each is empty if there is nothing to say. Pure.
//
// `cards` are those of a machine without Kubernetes. The bridge may belong to other software, so it is only a warning.
std::string DescribeLeftoverBridge(const std::vector<CardAddress>& cards);
// For a machine on which kubeadm does not run again.
std::string DescribeIgnoredOptions(const KubernetesPlan& plan);
std::string DescribePodNetwork(const std::string& pod_subnet);

class KubernetesSetup {
 public:
  // Changes nothing. An error names all that the machine lacks. `target` is ADDRESS/TOKEN, or empty for a new cluster.
  static absl::StatusOr<KubernetesSetup> Check(const KubernetesPlan& plan, const EnvironmentFile& settings,
                                               const std::string& target);

  // Whether the machine had an API server on Regent before this command.
  bool is_done() const { return is_done_; }
  // For a command that gives the node empty data, or that of another cluster. Fails if the machine has an API server,
  // because that one has the certificates of the former cluster.
  absl::Status CheckOtherData() const;
  // Runs kubeadm, and shows its output. The arguments are those of KubeadmFacts. REQUIRES: !is_done(), and the node serves.
  absl::Status Run(const std::string& address, const std::string& node_name);
  // Whole lines for the operator.
  std::string ResultText() const;

 private:
  absl::Status CheckMachine();
  absl::Status CheckPrograms(const std::string& cri_socket);
  absl::Status CheckAuthority(const std::string& certificates_dir) const;
  absl::StatusOr<KubeadmSettings> MakeSettings() const;
  std::string AdviceAfterFailure() const;
  std::string command() const { return target_.empty() ? "init" : "join"; }

  KubernetesPlan plan_;
  std::string target_, own_config_, pod_subnet_, bridge_warning_;
  KubeadmFacts facts_;
  bool is_done_ = false;
};

}  // namespace regent::server
