#include "server/startup/start/named_cluster.h"

#include <algorithm>
#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/base/config/identity.h"
#include "server/base/config/validate.h"
#include "server/transport/peer/incarnations.h"

namespace regent::server {
namespace {

absl::StatusOr<std::vector<BootstrapMember>> NamedMembers(Settings settings) {
  if (!settings.discovery_srv.empty()) {
    REGENT_ASSIGN_OR_RETURN(settings.initial_cluster, DiscoverCluster(settings, SystemResolver()));
  }
  REGENT_RETURN_IF_ERROR(ValidateBootstrap(settings, SystemResolver()));
  return ParseInitialCluster(InitialCluster(settings));
}

// A member that has lost its data directory must not return under its old id, because it has forgotten its votes.
// Members of versions without incarnations are recognised by the client URLs that they have published, as in etcd.
absl::Status RefuseSecondLife(const storage::NodeFacts& facts, const std::vector<api::Member>& existing) {
  for (const api::Member& member : existing) {
    if (member.id != facts.identity.node_id || member.incarnation == facts.incarnation) continue;
    if (member.incarnation == 0 && member.client_urls.empty()) continue;
    return absl::FailedPreconditionError(ForgotText(member.id));
  }
  return absl::OkStatus();
}

// As in etcd, the settings must name the members that the cluster has. They are compared by their peer URLs.
absl::StatusOr<Enrolment> JoinExisting(const Settings& settings, const std::vector<BootstrapMember>& named,
                                       const ClusterMembers& existing) {
  const auto unmatched = [](const std::string& why) {
    return absl::InvalidArgumentError("error validating peerURLs {ClusterID:" + Hexadecimal(0) + "}: " + why);
  };
  if (named.size() != existing.members.size()) {
    return unmatched("member count is unequal: --initial-cluster names " + std::to_string(named.size()) +
                     " members, and the cluster has " + std::to_string(existing.members.size()) +
                     "; add this member with \"etcdctl member add\", and name all members");
  }
  Enrolment joined{
      .facts = {.identity = {.cluster_id = existing.cluster_id}, .name = settings.name, .origin = existing.origin},
      .members = existing.members};
  std::vector<api::Member> rest = existing.members;
  for (const BootstrapMember& member : named) {
    const std::vector<std::string> urls = Sorted(member.peer_urls);
    auto found = std::ranges::find_if(rest, [&](const api::Member& other) { return Sorted(other.peer_urls) == urls; });
    if (found == rest.end()) {
      found = std::ranges::find_if(
          rest, [&](const api::Member& other) { return AreSameUrls(urls, other.peer_urls, SystemResolver()); });
    }
    if (found == rest.end()) return unmatched("unmatched member while checking PeerURLs");
    if (member.name == settings.name) joined.facts.identity.node_id = found->id;
    rest.erase(found);
  }
  return joined;
}

// Until a majority has had the restored data, members without it could outvote the others. Published client URLs prove
// that majority.
absl::Status RefuseIncompleteRestore(const ClusterMembers& cluster) {
  const bool has_served = std::any_of(cluster.members.begin(), cluster.members.end(),
                                      [](const api::Member& member) { return !member.client_urls.empty(); });
  if (cluster.origin == 0 || has_served) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this member has no data, but another one in --initial-cluster was restored from a backup: "
      "empty this data directory, and run regent restore here with the same file or backup");
}

}  // namespace

absl::StatusOr<Enrolment> NewCluster(const Settings& settings, uint64_t incarnation) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<BootstrapMember> named, NamedMembers(settings));
  Enrolment created{.facts = {.name = settings.name, .incarnation = incarnation},
                    .members = DeriveMembers(named, settings.initial_cluster_token)};
  for (const api::Member& member : created.members) {
    if (member.name == settings.name) created.facts.identity.node_id = member.id;
  }
  created.facts.identity.cluster_id = DeriveClusterId(created.members);
  return created;
}

absl::StatusOr<NamedPeers> EvaluateNamedPeers(const storage::NodeFacts& own, const MemberLists& lists) {
  NamedPeers peers = NamedPeers::kNoObjection;
  for (const absl::StatusOr<ClusterMembers>& running : lists) {
    if (!running.ok() || running->cluster_id != own.identity.cluster_id) continue;
    REGENT_RETURN_IF_ERROR(RefuseSecondLife(own, running->members));
    if (running->origin != 0) peers = NamedPeers::kRestored;
  }
  return peers;
}

absl::StatusOr<NamedCluster> FindNamedCluster(const Settings& settings) {
  NamedCluster named;
  REGENT_ASSIGN_OR_RETURN(named.members, NamedMembers(settings));
  std::vector<std::string>& others = named.other_peer_urls;
  for (const BootstrapMember& member : named.members) {
    if (member.name != settings.name) others.insert(others.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  if (settings.self_healing && others.empty()) {
    return absl::FailedPreconditionError(
        "the data of this node is gone. It does not begin a new cluster by itself: mount its disk, add it to its "
        "cluster again with "
        "regent join, or begin a new cluster with regent init");
  }
  return named;
}

absl::StatusOr<Enrolment> JoinNamedCluster(const Settings& settings, uint64_t incarnation, const NamedCluster& named,
                                           const absl::StatusOr<ClusterMembers>& existing) {
  if (!existing.ok()) {
    return absl::UnavailableError(
        "cannot fetch cluster info from peer urls: " + std::string(existing.status().message()) +
        ". Start the other members, and add this one with \"etcdctl member add\" first");
  }
  REGENT_ASSIGN_OR_RETURN(Enrolment joined, JoinExisting(settings, named.members, *existing));
  joined.facts.incarnation = incarnation;
  REGENT_RETURN_IF_ERROR(RefuseSecondLife(joined.facts, existing->members));
  REGENT_RETURN_IF_ERROR(RefuseIncompleteRestore(*existing));
  return joined;
}

}  // namespace regent::server
