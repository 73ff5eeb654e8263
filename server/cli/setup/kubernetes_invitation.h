// Hands kubeadm's secrets to a machine that joins, so that one short command adds it to both Regent and Kubernetes.
//
// The command contains only Regent's join token. kubeadm's secrets, the *invitation*, are in an expiring key of the
// store, encrypted with the token's secret. A machine thus needs both the token and a place in the Regent cluster. So
// --uses and `regent token revoke` also protect Kubernetes, and a backup does not reveal its certificate authorities.
//
//   key   = "/regent/kubernetes-invitations/" hex(SHA-256("name" secret))
//   value = seal.h's object, whose key is SHA-256("key" secret), of a `kubeadm join` command with --certificate-key
//
// The key is ordinary data, so members of any version can store it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "server/base/config/environment_file.h"
#include "server/cli/control_arguments.h"
#include "server/cli/setup/kubeadm_settings.h"

namespace regent::server {

// Runs kubeadm on this control-plane machine, sends `request` for a token to the system service, and stores the
// invitation. Returns the service's answer, with --kubernetes in its command. REQUIRES: request.kubernetes_ttl is set.
absl::StatusOr<std::string> InviteToKubernetes(const EnvironmentFile& settings, const ControlRequest& request);

// `regent token --kubernetes`. Returns the exit code.
int RunKubernetesToken(const ControlRequest& request);

// Reads the invitation for `target`, which has the form ADDRESS/TOKEN, through Regent's socket for clients.
absl::StatusOr<KubeadmJoin> ReadInvitation(const std::string& socket, const std::string& target);

}  // namespace regent::server
