#include "server/cli/setup/kubernetes_invitation.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "api/contract/status_macros.h"
#include "server/admin/control_socket.h"
#include "server/admin/operator_commands.h"
#include "server/base/config/join_address.h"
#include "server/base/runtime/secrets.h"
#include "server/cli/control_client.h"
#include "server/cli/setup/kubernetes_tools.h"
#include "server/cli/setup/service.h"
#include "server/cli/setup/service_settings.h"
#include "server/transport/peer/join_token.h"
#include "storage/archive/seal.h"

namespace regent::server {
namespace {

struct InvitationPlace {
  std::string name;
  storage::ArchiveKey key;
};

absl::StatusOr<InvitationPlace> PlaceOfInvitation(const std::string& target) {
  REGENT_ASSIGN_OR_RETURN(const JoinTarget parsed, ParseJoinTarget(target));
  InvitationPlace place{"/regent/kubernetes-invitations/" +
                        absl::BytesToHexString(HashSecret("name" + parsed.token.secret))};
  std::ranges::copy(HashSecret("key" + parsed.token.secret), place.key.bytes.begin());
  return place;
}

// The cluster has only one Secret for the uploaded certificates. With a random key for each upload, a new invitation would
// invalidate the earlier ones. So the key derives from a secret that all control-plane machines share.
absl::StatusOr<std::string> UploadCertificates(const std::string& kubeconfig) {
  REGENT_ASSIGN_OR_RETURN(
      const std::string cluster,
      RunTool({"kubectl", "get", "configmap", "kubeadm-config", "--namespace=kube-system",
               "--output=jsonpath={.data.ClusterConfiguration}", "--request-timeout=60s", kubeconfig},
              ToolOutput::kReturned));
  const std::string path = CertificatesDirIn(cluster) + "/ca.key", authority = ReadSmallFile(path);
  if (authority.empty())
    return absl::NotFoundError("cannot read " + path + ", which a new control-plane machine needs");
  std::string key = absl::BytesToHexString(HashSecret("kubeadm-certs" + authority));
  const std::string config =
      "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\ncertificateKey: \"" + key + "\"\n---\n" + cluster;
  REGENT_RETURN_IF_ERROR(
      RunTool({"kubeadm", "init", "phase", "upload-certs", "--upload-certs", "--skip-certificate-key-print"},
              ToolOutput::kReturned, config)
          .status());
  return key;
}

}  // namespace

absl::StatusOr<std::string> InviteToKubernetes(const EnvironmentFile& settings, const ControlRequest& request) {
  if (access(kAdminKubeconfig, R_OK) != 0) {
    return absl::FailedPreconditionError(std::string("cannot read ") + kAdminKubeconfig +
                                         ": run the command as root, on a machine that has an API server");
  }
  const std::string kubeconfig = std::string("--kubeconfig=") + kAdminKubeconfig;
  const std::chrono::seconds ttl = *request.kubernetes_ttl;
  REGENT_ASSIGN_OR_RETURN(const std::string key, UploadCertificates(kubeconfig));
  REGENT_ASSIGN_OR_RETURN(const std::string command, RunTool({"kubeadm", "token", "create", "--print-join-command",
                                                              "--description=regent token --kubernetes",
                                                              "--ttl=" + std::to_string(ttl.count()) + "s", kubeconfig},
                                                             ToolOutput::kReturned));
  if (!ParseKubeadmJoin(command).has_value())
    return absl::UnknownError("kubeadm token create has printed no join command");
  const std::string socket = ControlSocketPath(DirectoryIn(settings, "ETCD_DATA_DIR", kDataDirectory),
                                               DirectoryIn(settings, "ETCD_CONTROL_SOCKET"));
  REGENT_ASSIGN_OR_RETURN(const ControlResponse token, SendToControlSocket(socket, request));
  if (token.exit_code != kExitDone) return absl::UnavailableError(token.body.substr(0, token.body.find('\n')));
  REGENT_ASSIGN_OR_RETURN(const std::string target, ReadJoinAddress(token.body));
  REGENT_ASSIGN_OR_RETURN(const InvitationPlace place, PlaceOfInvitation(target));
  REGENT_ASSIGN_OR_RETURN(const std::string sealed,
                          storage::Seal(place.key, place.name, command + " --certificate-key " + key));
  REGENT_RETURN_IF_ERROR(WriteExpiringKey(ClientSocketOf(settings), place.name, sealed, ttl));
  return absl::StrReplaceAll(token.body, {{"regent join " + target, "regent join " + target + " --kubernetes"}});
}

int RunKubernetesToken(const ControlRequest& request) {
  const absl::StatusOr<EnvironmentFile> settings = ReadServiceSettings(kServiceSettings);
  const absl::StatusOr<std::string> text = settings.ok() ? InviteToKubernetes(*settings, request) : settings.status();
  if (text.ok()) std::cout << *text;
  if (!text.ok()) std::cerr << "regent token: " << text.status().message() << "\n";
  return text.ok() ? kExitDone : kExitNot;
}

absl::StatusOr<KubeadmJoin> ReadInvitation(const std::string& socket, const std::string& target) {
  REGENT_ASSIGN_OR_RETURN(const InvitationPlace place, PlaceOfInvitation(target));
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> sealed, ReadStoreKey(socket, place.name));
  const std::optional<KubeadmJoin> join =
      ParseKubeadmJoin(storage::Unseal(place.key, place.name, sealed.value_or("")).value_or(""));
  if (join.has_value()) return *join;
  return absl::NotFoundError(
      "this machine is in the Regent cluster, but the token has expired, or was made without --kubernetes. Run regent "
      "token --kubernetes on a machine that has an API server, and run the printed command here");
}

}  // namespace regent::server
