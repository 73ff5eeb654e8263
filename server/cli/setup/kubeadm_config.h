// `regent kubeadm` prints a configuration for `kubeadm init`. With it, Kubernetes uses the Regent service on this
// machine as its external etcd, through a Unix socket.
#pragma once

#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

// Describes the command for the help, shell completion and the manual page.
SubCommand KubeadmConfigCommand();

// Returns the configuration as YAML. `socket` is the absolute path of Regent's socket for clients. `endpoint` is
// kubeadm's controlPlaneEndpoint, at which all machines reach the API servers.
std::string KubeadmConfig(const std::string& socket, const std::string& endpoint);

// `words` are the arguments after "kubeadm". Returns the exit code.
int RunKubeadmConfig(const std::vector<std::string>& words);

}  // namespace regent::server
