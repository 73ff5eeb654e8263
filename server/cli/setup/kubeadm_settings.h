// Builds the configuration with which `regent init --kubernetes` and `regent join --kubernetes` run kubeadm.
//
// The operator's own configuration takes precedence, and Regent's settings fill the gaps: maps are merged, and lists
// get Regent's items unless they have an item of that name. Only the settings that connect Kubernetes to Regent cannot
// be changed, and published example secrets are left out.
// Documents of other kinds, such as a KubeletConfiguration, pass unchanged. The same file can serve all
// machines, because each command leaves out the documents of the other one. All functions are pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

// What `kubeadm join --control-plane` needs. The token and the key are secrets.
struct KubeadmJoin {
  std::string endpoint;  // HOST:PORT
  std::string token;
  std::vector<std::string> ca_hashes;
  std::string certificate_key;  // decrypts the certificate authorities that kubeadm has uploaded
  bool operator==(const KubeadmJoin&) const = default;
};

// Finds the arguments in a text that has a `kubeadm join` command. nullopt: the endpoint, the token or the hash is missing.
std::optional<KubeadmJoin> ParseKubeadmJoin(const std::string& text);

inline constexpr char kFlannelSubnet[] = "10.244.0.0/16";  // of the pods, in Flannel's manifest

struct KubeadmFacts {
  std::string socket;   // Regent's socket for clients
  std::string version;  // of kubeadm, such as v1.34.3
  int proxy_port = 0, api_port = 0;
  std::string address;                                 // of the Regent node; empty: kubeadm chooses one
  std::string default_address;                         // the one that the kubelet would choose
  std::map<std::string, std::string> local_addresses;  // as from LocalAddresses()
  std::string node_name;  // of the Regent node; empty: that is the host name, which kubeadm uses, too
  bool has_ten_year_certificates = false;
  bool resumes = false;             // an earlier attempt has left its files and processes
  bool has_kubelet_joined = false;  // in that attempt
  std::optional<KubeadmJoin> join;  // nullopt: for kubeadm init
};

struct KubeadmSettings {
  std::string text;              // for --config
  std::string cri_socket;        // as the operator has named it; empty: kubeadm looks for one
  std::string certificates_dir;  // only for kubeadm init
  std::string pod_subnet;        // likewise
};

// `own` is the operator's configuration in YAML, and may be empty. InvalidArgument says what is wrong with it.
absl::StatusOr<KubeadmSettings> MakeKubeadmSettings(const KubeadmFacts& facts, const std::string& own);

// The directory of the certificates in `cluster`, a ClusterConfiguration in YAML.
std::string CertificatesDirIn(const std::string& cluster);

}  // namespace regent::server
