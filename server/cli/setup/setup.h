// `regent init` and `regent join`: turn this machine into a node of a cluster that heals itself.
//
// Both only write the settings of the system service (service_settings.h), install the service if it is missing, start
// it, and wait until the node has its final role. The server does the rest, so any other tool can write the same
// settings. Both commands can be repeated, and then leave a node that is in sync alone. With --kubernetes, they
// then run kubeadm (setup_kubernetes.h).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/cli/setup/setup_arguments.h"

namespace regent::server {

// Runs the command with the arguments after its name and returns the exit code: 0 if the node serves and is in sync, 1 if
// not, with the reason, 3 if the arguments are wrong. REQUIRES: SetupCommands() has the name.
int RunSetup(std::string_view name, const std::vector<std::string>& arguments);

// True if both texts, of the form ADDRESS/TOKEN, have tokens from the same member, or if both are packed cluster files
// with the same secret.
bool HaveSameIssuer(const std::string& one, const std::string& other);
// True if the token comes from a member of the cluster that removed this machine's node. `keys`: Surveyed::removed_by.
bool IsFromThatCluster(const std::vector<std::string>& keys, const std::string& target);

}  // namespace regent::server
