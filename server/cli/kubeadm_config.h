// `regent kubeadm`: prints the configuration with which kubeadm uses this machine's service as its external etcd.
#pragma once

#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

SubCommand KubeadmConfigCommand();

// `socket`: the absolute path of the socket for clients. `endpoint`: of the control plane.
std::string KubeadmConfig(const std::string& socket, const std::string& endpoint);

// `words` follow the command's name. Returns the exit code.
int RunKubeadmConfig(const std::vector<std::string>& words);

}  // namespace regent::server
