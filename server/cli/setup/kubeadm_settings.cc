#include "server/cli/setup/kubeadm_settings.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <initializer_list>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "api/contract/status_macros.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/yaml_document.h"

namespace regent::server {
namespace {

using Tree = nlohmann::json;
using Trees = std::map<std::string, Tree>;  // by kind

constexpr char kKubeadmGroup[] = "kubeadm.k8s.io/";
constexpr char kKubeadmApi[] = "kubeadm.k8s.io/v1beta4";
constexpr char kInitKind[] = "InitConfiguration", kJoinKind[] = "JoinConfiguration";
constexpr char kClusterKind[] = "ClusterConfiguration";
constexpr std::array<const char*, 5> kKubeadmKinds = {kInitKind, kClusterKind, kJoinKind, "ResetConfiguration",
                                                      "UpgradeConfiguration"};

// Aliases can make a small file endless, so `budget` limits the number of nodes.
Tree ToTree(const YamlNode& node, int& budget) {
  if (--budget < 0) return nullptr;
  Tree tree;
  if (node.kind == YamlKind::kList) tree = Tree::array();
  if (node.kind == YamlKind::kMap) tree = Tree::object();
  for (const YamlNode* item : node.items) tree.push_back(ToTree(*item, budget));
  for (const auto& [key, entry] : node.entries) tree[key] = ToTree(*entry.value, budget);
  if (node.kind == YamlKind::kText) tree = node.normal;
  if (node.kind != YamlKind::kSwitch && node.kind != YamlKind::kNumber) return tree;
  if (double number = 0; node.normal.empty() && absl::SimpleAtod(node.text, &number)) return number;
  return Tree::parse(node.normal, nullptr, /*allow_exceptions=*/false);
}

absl::StatusOr<Tree> ReadTree(const std::string& yaml) {
  REGENT_ASSIGN_OR_RETURN(const YamlDocument document, ReadYamlDocument(yaml));
  if (!document.warnings.empty()) return absl::InvalidArgumentError(document.warnings[0]);
  int budget = 10'000;
  Tree tree = document.nodes.empty() ? Tree() : ToTree(*document.nodes[0], budget);
  if (budget < 0) return absl::InvalidArgumentError("a document has more than 10,000 values");
  return tree;
}

// `path` has the form "a.b". The result is null if the tree has nothing there.
Tree ValueAt(Tree tree, const std::string& path) {
  for (const std::string& key : std::vector<std::string>(absl::StrSplit(path, '.')))
    tree = tree.is_object() ? Tree(tree[key]) : Tree();
  return tree;
}

std::string TextAt(const Tree& tree, const std::string& path, const std::string& otherwise = "") {
  const Tree value = ValueAt(tree, path);
  return value.is_string() && !value.get<std::string>().empty() ? value.get<std::string>() : otherwise;
}

std::string CertificatesDirOf(const Tree& cluster) { return TextAt(cluster, "certificatesDir", "/etc/kubernetes/pki"); }

std::string Dumped(const Tree& tree) { return tree.dump(2, ' ', false, Tree::error_handler_t::replace); }

// Returns kubeadm's own documents, and appends the others to `rest`.
absl::StatusOr<Trees> ReadOwnDocuments(const std::string& own, std::string& rest) {
  const std::string utf8 = AsUtf8(own);
  std::vector<std::string> texts(1);
  size_t line_count = 0;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(absl::StripPrefix(utf8, "\ufeff"), '\n'))) {
    ++line_count;
    if (line.starts_with("---")) texts.emplace_back(line_count, '\n');  // errors name the line of the file
    if (!line.starts_with("---")) texts.back() += line + "\n";
  }
  Trees trees;
  for (const std::string& text : texts) {
    REGENT_ASSIGN_OR_RETURN(Tree tree, ReadTree(text));
    if (tree.is_null()) continue;
    const std::string api = TextAt(tree, "apiVersion"), kind = TextAt(tree, "kind");
    if (api.empty() || kind.empty()) return absl::InvalidArgumentError("each document needs an apiVersion and a kind");
    if (!api.starts_with(kKubeadmGroup)) {
      rest += "---\n" + text;
    } else if (api != kKubeadmApi) {
      return absl::InvalidArgumentError(absl::StrCat(kind, " has the apiVersion ", api, " instead of ", kKubeadmApi,
                                                     "; kubeadm config migrate converts older versions"));
    } else if (std::ranges::count(kKubeadmKinds, kind) == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("kubeadm has no kind ", kind, "; its kinds are ", absl::StrJoin(kKubeadmKinds, ", ")));
    } else if (!trees.emplace(kind, std::move(tree)).second) {
      return absl::InvalidArgumentError("two documents have the kind " + kind);
    }
  }
  return trees;
}

void FillGaps(Tree& own, const Tree& ours) {
  if (own.is_null()) {
    own = ours;
  } else if (own.is_object() && ours.is_object()) {
    for (const auto& entry : ours.items()) FillGaps(own[entry.key()], entry.value());
  } else if (own.is_array() && ours.is_array() && own != Tree::array({"all"})) {  // kubeadm allows nothing beside "all"
    const auto name = [](const Tree& item) { return item.is_object() ? ValueAt(item, "name") : item; };
    for (const Tree& item : ours) {
      if (std::none_of(own.begin(), own.end(), [&](const Tree& other) { return name(other) == name(item); }))
        own.push_back(item);
    }
  }
}

// `kubeadm config print init-defaults` and kubeadm's reference have these values. kubeadm draws random ones if they are
// missing.
void RemovePublishedSecrets(Tree& init) {
  const auto remove = [](Tree& map, const char* key, std::initializer_list<const char*> published) {
    if (std::ranges::contains(published, TextAt(map, key))) map.erase(key);
  };
  remove(init, "certificateKey", {"e6a2eb8581237ab72a4f494f30285ec12a9694d750b9785706a83bfcbbbd2204"});
  if (!ValueAt(init, "bootstrapTokens").is_array()) return;
  for (Tree& token : init["bootstrapTokens"])
    remove(token, "token", {"abcdef.0123456789abcdef", "9a08jv.c0izixklcxtmnze7", "783bde.3f89s0fje9f38fhf"});
}

Tree NodeRegistration(const KubeadmFacts& facts) {
  Tree ignored = Tree::array({"ExternalEtcdVersion"});  // this check cannot use a socket
  if (facts.resumes) {
    for (const char* file : {"kubelet.conf", "bootstrap-kubelet.conf", "manifests-kube-apiserver.yaml",
                             "manifests-kube-controller-manager.yaml", "manifests-kube-scheduler.yaml"})
      ignored.push_back(std::string("FileAvailable--etc-kubernetes-") + file);
    for (const int port : {facts.api_port, 10250, 10257, 10259}) ignored.push_back("Port-" + std::to_string(port));
  }
  Tree node = {{"taints", Tree::array()}, {"ignorePreflightErrors", ignored}};
  if (!facts.node_name.empty())
    node["name"] = absl::StrReplaceAll(absl::AsciiStrToLower(facts.node_name), {{"_", "-"}});
  if (!facts.address.empty() && facts.address != facts.default_address)
    node["kubeletExtraArgs"] = Tree::array({{{"name", "node-ip"}, {"value", facts.address}}});
  return node;
}

Tree ClusterDocument(const KubeadmFacts& facts) {
  const std::string folder = std::filesystem::path(facts.socket).parent_path();
  Tree cluster;
  cluster["kubernetesVersion"] = facts.version;  // otherwise kubeadm asks the Internet
  cluster["controlPlaneEndpoint"] = "127.0.0.1:" + std::to_string(facts.proxy_port);
  cluster["etcd"]["external"]["endpoints"] = Tree::array({"unix://" + facts.socket});
  cluster["apiServer"]["extraVolumes"] =
      Tree::array({{{"name", "regent"}, {"hostPath", folder}, {"mountPath", folder}, {"pathType", "Directory"}}});
  cluster["networking"]["podSubnet"] = kFlannelSubnet;
  if (facts.address.contains(':'))
    cluster["networking"] = {{"podSubnet", "fd00:10:244::/56"}, {"serviceSubnet", "fd00:10:96::/112"}};
  if (facts.has_ten_year_certificates) cluster["certificateValidityPeriod"] = "87600h";
  return cluster;
}

Trees RegentsDocuments(const KubeadmFacts& facts) {
  Tree node = {{"nodeRegistration", NodeRegistration(facts)}}, endpoint = {{"bindPort", facts.api_port}};
  if (!facts.address.empty()) endpoint["advertiseAddress"] = facts.address;
  if (!facts.join.has_value()) {
    node["localAPIEndpoint"] = endpoint;
    node["skipPhases"] = Tree::array({"show-join-command"});
    return {{kInitKind, node}, {kClusterKind, ClusterDocument(facts)}};
  }
  node["controlPlane"] = {{"localAPIEndpoint", endpoint}, {"certificateKey", facts.join->certificate_key}};
  node["discovery"]["bootstrapToken"] = {{"apiServerEndpoint", facts.join->endpoint},
                                         {"token", facts.join->token},
                                         {"caCertHashes", facts.join->ca_hashes}};
  // This phase fails if the cluster has a ready Node of this name.
  if (facts.has_kubelet_joined) node["skipPhases"] = Tree::array({"kubelet-start"});
  return {{kJoinKind, node}};
}

absl::Status CheckReserved(const std::string& kind, const Tree& own, const Tree& ours) {
  for (const std::string path : {"etcd", "discovery", "controlPlane.certificateKey", "localAPIEndpoint.bindPort",
                                 "controlPlane.localAPIEndpoint.bindPort"}) {
    if (ValueAt(own, path).is_null() || ValueAt(own, path) == ValueAt(ours, path)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("remove ", path, " from the ", kind, ", because Regent sets it",
                     path.ends_with("Port")
                         ? ". For another port, set ETCD_KUBERNETES_API_PORT in /etc/default/regent on each machine"
                         : ""));
  }
  return absl::OkStatus();
}

}  // namespace

std::optional<KubeadmJoin> ParseKubeadmJoin(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar(" \t\n\\"), absl::SkipEmpty());
  KubeadmJoin join;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i - 1] == "join") join.endpoint = words[i];
    if (words[i - 1] == "--token") join.token = words[i];
    if (words[i - 1] == "--discovery-token-ca-cert-hash") join.ca_hashes.push_back(words[i]);
    if (words[i - 1] == "--certificate-key") join.certificate_key = words[i];
  }
  return join.endpoint.empty() || join.token.empty() || join.ca_hashes.empty() ? std::nullopt : std::optional(join);
}

absl::StatusOr<KubeadmSettings> MakeKubeadmSettings(const KubeadmFacts& facts, const std::string& own) {
  std::string rest;
  REGENT_ASSIGN_OR_RETURN(Trees trees, ReadOwnDocuments(own, rest));
  RemovePublishedSecrets(trees[kInitKind]);
  const bool joins = facts.join.has_value();
  const Tree& node = trees[joins ? kJoinKind : kInitKind];
  KubeadmFacts chosen = facts;
  chosen.address =
      TextAt(joins ? ValueAt(node, "controlPlane") : node, "localAPIEndpoint.advertiseAddress", facts.address);
  if (chosen.address != facts.address && !facts.local_addresses.contains(absl::AsciiStrToLower(chosen.address))) {
    return absl::InvalidArgumentError(
        "advertiseAddress " + chosen.address +
        " is not an address of this machine: correct it, or remove it to use Regent's address");
  }
  KubeadmSettings settings{.cri_socket = TextAt(node, "nodeRegistration.criSocket"),
                           .certificates_dir = CertificatesDirOf(trees[kClusterKind])};
  for (const auto& [kind, ours] : RegentsDocuments(chosen)) {
    Tree& tree = trees[kind];
    REGENT_RETURN_IF_ERROR(CheckReserved(kind, tree, ours));
    FillGaps(tree, ours);
    FillGaps(tree, {{"apiVersion", kKubeadmApi}, {"kind", kind}});
    settings.text += (settings.text.empty() ? "" : "---\n") + Dumped(tree) + "\n";
  }
  if (joins) return settings;
  settings.text += rest;
  settings.pod_subnet = TextAt(trees[kClusterKind], "networking.podSubnet");
  return settings;
}

std::string CertificatesDirIn(const std::string& cluster) {
  return CertificatesDirOf(ReadTree(cluster).value_or(Tree()));
}

}  // namespace regent::server
