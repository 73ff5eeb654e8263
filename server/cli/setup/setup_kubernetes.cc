#include "server/cli/setup/setup_kubernetes.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <system_error>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/base/config/settings.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/net/own_address.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/cli/control_client.h"
#include "server/cli/setup/kubernetes_invitation.h"
#include "server/cli/setup/kubernetes_tools.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"

namespace regent::server {
namespace {

constexpr char kKubernetesFolder[] = "/etc/kubernetes";
constexpr char kUnfinishedMarker[] = "/etc/kubernetes/regent-unfinished";  // contains "init" or "join"
constexpr char kApiServerManifest[] = "/etc/kubernetes/manifests/kube-apiserver.yaml";
constexpr char kKubeletKubeconfig[] = "/etc/kubernetes/kubelet.conf";
constexpr char kKubeletCertificate[] = "/var/lib/kubelet/pki/kubelet-client-current.pem";
constexpr char kRootKubeconfig[] = "/root/.kube/config";
constexpr char kFlannelUrl[] = "https://github.com/flannel-io/flannel/releases/latest/download/kube-flannel.yml";
constexpr char kReconfigureUrl[] = "https://kubernetes.io/docs/tasks/administer-cluster/kubeadm/kubeadm-reconfigure/";
constexpr char kStartOver[] =
    "\n  kubeadm reset --force\n  systemctl disable --now regent\n  systemctl clean --what=state regent";
constexpr int kKubeadmMinorMin = 31;  // the first one with the configuration v1beta4

bool IsPresent(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

bool IsInPath(const std::string& program) {
  const char* const path = std::getenv("PATH");
  const std::vector<std::string> folders = absl::StrSplit(path == nullptr ? "/usr/bin:/bin" : path, ':');
  return std::ranges::any_of(folders,
                             [&](const std::string& one) { return access((one + "/" + program).c_str(), X_OK) == 0; });
}

// Without `named`, these are the sockets at which kubeadm looks.
bool HasContainerRuntime(const std::string& named) {
  if (!named.empty()) return MayHaveServer(std::string(absl::StripPrefix(named, "unix://")));
  return MayHaveServer("/var/run/containerd/containerd.sock") || MayHaveServer("/var/run/crio/crio.sock") ||
         MayHaveServer("/var/run/cri-dockerd.sock");
}

absl::StatusOr<int> PortIn(const std::string& variable, const std::string& value) {
  if (int port = 0; absl::SimpleAtoi(value, &port) && port > 0 && port <= UINT16_MAX) return port;
  return absl::InvalidArgumentError(variable + " in " + kServiceSettings + " must be a port from 1 to 65535");
}

// A link stays valid when kubeadm renews the certificate.
void LinkRootKubeconfig() {
  std::error_code ignored;  // root may have a kubeconfig already, or a read-only home
  std::filesystem::create_directory(std::filesystem::path(kRootKubeconfig).parent_path(), ignored);
  std::filesystem::create_symlink(kAdminKubeconfig, kRootKubeconfig, ignored);
}

}  // namespace

std::string ProxyPortIn(const EnvironmentFile& settings) {
  const std::string port = SettingIn(settings, kProxyPortVariable, "0");
  return port == "0" ? "7445" : port;
}

std::string PlanKubernetes(const SplitArguments& arguments, std::optional<KubernetesPlan>& plan) {
  KubernetesPlan wanted;
  bool is_wanted = false;
  for (const auto& [flag, value] : arguments.flags) {
    if (flag == "kubernetes") is_wanted = true;
    if (flag == "ten-year-certificates") wanted.has_ten_year_certificates = true;
    if (flag == "kubeadm-config") wanted.config_path = value;
    if (flag == "kubeadm-config" && value.empty()) return "--kubeadm-config needs a file";
  }
  if (is_wanted) plan = wanted;
  if (is_wanted || (wanted.config_path.empty() && !wanted.has_ten_year_certificates)) return "";
  return std::string(wanted.config_path.empty() ? "--ten-year-certificates" : "--kubeadm-config") +
         " needs --kubernetes";
}

std::string DescribeLeftoverBridge(const std::vector<CardAddress>& cards) {
  const std::string address = FindAddress("cni0", cards);
  if (address.empty()) return "";
  return "Warning: the bridge cni0 already had the address " + address +
         ", which can keep pods from starting here.\nIf it is left over from before kubeadm reset, reboot this "
         "machine.\n";
}

std::string DescribeIgnoredOptions(const KubernetesPlan& plan) {
  std::string text;
  if (plan.has_ten_year_certificates) {
    text +=
        "--ten-year-certificates had no effect this time. If the certificates are shorter-lived, set\n"
        "certificateValidityPeriod: 87600h in the ConfigMap kube-system/kubeadm-config. Then run\n"
        "kubeadm certs renew all on each machine, and restart the pods that it names.\n";
  }
  if (!plan.config_path.empty()) {
    text +=
        std::string("--kubeadm-config had no effect this time. To change the settings of a running cluster, see\n  ") +
        kReconfigureUrl + "\n";
  }
  return text;
}

std::string DescribePodNetwork(const std::string& pod_subnet) {
  if (pod_subnet.empty()) return "";
  const std::string text = "Pods need a pod network. If the cluster has none yet, install one, such as Flannel";
  if (pod_subnet == kFlannelSubnet) return text + ":\n  kubectl apply --filename " + kFlannelUrl + "\n";
  const bool has_ipv6 = pod_subnet.contains(':');
  return text + ".\nDownload its manifest, change " + (has_ipv6 ? "net-conf.json" : "\"Network\"") + " in it from " +
         kFlannelSubnet + " to " + Printable(pod_subnet) + ", and apply the file:\n  " + kFlannelUrl + "\n";
}

absl::StatusOr<KubernetesSetup> KubernetesSetup::Check(const KubernetesPlan& plan, const EnvironmentFile& settings,
                                                       const std::string& target) {
  constexpr char kApiPortVariable[] = "ETCD_KUBERNETES_API_PORT";
  KubernetesSetup setup;
  setup.target_ = target;
  setup.plan_ = plan;
  KubeadmFacts& facts = setup.facts_;
  facts.socket = ClientSocketOf(settings);
  facts.local_addresses = LocalAddresses();
  facts.has_ten_year_certificates = plan.has_ten_year_certificates;
  if (!target.empty()) facts.join.emplace();
  REGENT_ASSIGN_OR_RETURN(facts.proxy_port, PortIn(kProxyPortVariable, ProxyPortIn(settings)));
  REGENT_ASSIGN_OR_RETURN(
      facts.api_port,
      PortIn(kApiPortVariable, SettingIn(settings, kApiPortVariable, std::to_string(Settings().kubernetes_api_port))));
  if (SettingIn(settings, "ETCD_LISTEN_CLIENT_URLS", facts.socket).find(facts.socket) == std::string::npos) {
    return absl::FailedPreconditionError("the API server needs Regent's socket: add unix://" + facts.socket +
                                         " to ETCD_LISTEN_CLIENT_URLS in " + kServiceSettings);
  }
  if (!plan.config_path.empty()) {
    errno = 0;
    setup.own_config_ = ReadSmallFile(plan.config_path);
    if (setup.own_config_.empty())
      return absl::NotFoundError("cannot read " + Printable(plan.config_path) + ": " +
                                 (errno == 0 ? "it is empty" : SystemError(errno)));
  }
  REGENT_ASSIGN_OR_RETURN(const KubeadmSettings made, setup.MakeSettings());
  REGENT_RETURN_IF_ERROR(setup.CheckMachine());
  if (!setup.is_done_) REGENT_RETURN_IF_ERROR(setup.CheckPrograms(made.cri_socket));
  return setup;
}

absl::StatusOr<KubeadmSettings> KubernetesSetup::MakeSettings() const {
  absl::StatusOr<KubeadmSettings> made = MakeKubeadmSettings(facts_, own_config_);
  if (made.ok()) return made;
  return absl::InvalidArgumentError(Printable(plan_.config_path + ": " + std::string(made.status().message())));
}

absl::Status KubernetesSetup::CheckMachine() {
  if (!IsPresent(kKubeletKubeconfig) && !IsPresent(kApiServerManifest)) {
    bridge_warning_ = DescribeLeftoverBridge(CardAddresses());
    return absl::OkStatus();
  }
  const std::string unfinished = ReadSmallFile(kUnfinishedMarker);
  facts_.resumes = unfinished == command();
  facts_.has_kubelet_joined = IsPresent(kKubeletKubeconfig) && IsPresent(kKubeletCertificate);
  is_done_ =
      unfinished.empty() && ReadSmallFile(kApiServerManifest).find("unix://" + facts_.socket) != std::string::npos;
  if (facts_.resumes || is_done_) return absl::OkStatus();
  if (!unfinished.empty()) {
    return absl::FailedPreconditionError(
        "regent " + Printable(unfinished) +
        " --kubernetes has not finished on this machine. Repeat that command, or undo it with kubeadm reset");
  }
  return absl::FailedPreconditionError(
      "this machine belongs to a Kubernetes cluster already, and has no API server that uses Regent. To keep that "
      "cluster, see docs/migrate/kubeadm.md. To take the machine out of that cluster, run kubeadm reset");
}

absl::Status KubernetesSetup::CheckPrograms(const std::string& cri_socket) {
  std::vector<std::string> missing;
  for (const char* program : {"kubeadm", "kubectl", "kubelet"}) {
    if (!IsInPath(program)) missing.emplace_back(program);
  }
  if (!HasContainerRuntime(cri_socket)) {
    missing.push_back("a running container runtime" +
                      (cri_socket.empty() ? ", such as containerd" : " at " + Printable(cri_socket)));
  }
  if (!missing.empty()) {
    return absl::FailedPreconditionError(
        "this machine lacks " + ListText(missing, "and") +
        ". Nothing was changed. For the installation, see "
        "https://kubernetes.io/docs/setup/production-environment/tools/kubeadm/install-kubeadm/");
  }
  REGENT_ASSIGN_OR_RETURN(facts_.version, RunTool({"kubeadm", "version", "--output=short"}, ToolOutput::kReturned));
  absl::StripAsciiWhitespace(&facts_.version);
  const std::vector<std::string> numbers = absl::StrSplit(facts_.version, '.');
  if (int minor = 0; numbers.size() > 1 && absl::SimpleAtoi(numbers[1], &minor) && minor >= kKubeadmMinorMin)
    return absl::OkStatus();
  return absl::FailedPreconditionError("kubeadm has the version " + Printable(facts_.version) +
                                       ", but --kubernetes needs v1." + std::to_string(kKubeadmMinorMin) + " or later");
}

// kubeadm init would create a second certificate authority, which the cluster's other machines do not trust.
absl::Status KubernetesSetup::CheckAuthority(const std::string& certificates_dir) const {
  if (IsPresent(certificates_dir + "/ca.crt")) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> system,
                          ReadStoreKey(facts_.socket, NamespaceKey("kube-system")));
  if (!system.has_value()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the store holds a Kubernetes cluster already, but " + certificates_dir +
      " lacks its certificate authority.\nIf another machine has an API server, run regent token --kubernetes there, "
      "and the printed command here.\nOtherwise, restore that directory, or create a new authority with kubeadm init "
      "phase certs ca, and repeat this command.\nTo delete that cluster with all its data instead, first run:" +
      kStartOver);
}

std::string KubernetesSetup::AdviceAfterFailure() const {
  const std::string advice =
      "Regent keeps running. Correct the cause, and repeat this command.\nIf that does not help, or if you change the "
      "address or kubeadm's configuration, first ";
  if (target_.empty()) return advice + "start over. This deletes all data in Regent:" + kStartOver;
  return absl::StrCat(advice, "run kubeadm reset.\nIf kubeadm gets no answer from ", facts_.join->endpoint,
                      ", check that no firewall blocks port ", facts_.api_port,
                      " of the API servers that regent status lists.");
}

absl::Status KubernetesSetup::Run(const std::string& address, const std::string& node_name) {
  facts_.node_name = node_name;
  facts_.address = address;
  facts_.default_address = AddressOfDefaultRoute();
  if (!target_.empty()) {
    REGENT_ASSIGN_OR_RETURN(facts_.join, ReadInvitation(facts_.socket, target_));
    const std::string& endpoint = facts_.join->endpoint;
    if (endpoint.starts_with("127.0.0.1:") && endpoint != "127.0.0.1:" + std::to_string(facts_.proxy_port)) {
      return absl::FailedPreconditionError("the cluster's proxies listen on " + endpoint + ". Set " +
                                           kProxyPortVariable + " to that port in " + kServiceSettings +
                                           ", restart Regent, and repeat this command");
    }
  }
  REGENT_ASSIGN_OR_RETURN(const KubeadmSettings made, MakeSettings());
  pod_subnet_ = made.pod_subnet;
  if (target_.empty()) REGENT_RETURN_IF_ERROR(CheckAuthority(made.certificates_dir));
  std::error_code ignored;  // the marker cannot be written either
  std::filesystem::create_directories(kKubernetesFolder, ignored);
  REGENT_RETURN_IF_ERROR(WritePrivateFile(kUnfinishedMarker, command()));
  if (const absl::Status enabled = RunTool({"systemctl", "enable", "kubelet"}, ToolOutput::kReturned).status();
      !enabled.ok())
    std::cerr << "Warning: the kubelet may not start after a reboot: " << enabled.message() << "\n";
  std::vector<std::string> words = {"kubeadm", command()};
  if (target_.empty()) words.emplace_back("--skip-token-print");
  if (const absl::Status ran = RunTool(words, ToolOutput::kShown, made.text).status(); !ran.ok()) {
    std::cerr << bridge_warning_;  // a resumed attempt cannot tell whose bridge it is
    return {ran.code(), std::string(ran.message()) + ", and its output above says why. " + AdviceAfterFailure()};
  }
  LinkRootKubeconfig();
  // kubeadm syncs none of its files.
  if (syncfs(OwnedFd(open(kKubernetesFolder, O_RDONLY | O_CLOEXEC)).get()) == 0 && unlink(kUnfinishedMarker) == 0)
    return absl::OkStatus();
  return absl::UnavailableError(std::string("cannot write to ") + kKubernetesFolder + ": " + SystemError(errno));
}

absl::Status KubernetesSetup::CheckOtherData() const {
  if (!is_done_ && !facts_.resumes) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this machine still has the API server of its former Kubernetes cluster, which would then serve other data. Run "
      "kubeadm reset, reboot, and repeat this command. If the Kubernetes cluster stays the same, leave out "
      "--kubernetes instead. Nothing was changed");
}

std::string KubernetesSetup::ResultText() const {
  if (is_done_)
    return "Kubernetes was set up on this machine before, so kubeadm has not run again.\n" +
           DescribeIgnoredOptions(plan_);
  return std::string("This machine is an API server and a worker of Kubernetes. The kubeconfig is ") +
         kAdminKubeconfig + ".\n" + bridge_warning_ + DescribePodNetwork(pod_subnet_);
}

}  // namespace regent::server
