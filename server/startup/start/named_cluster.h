// The new member's side of creating or joining a cluster with etcd's flags (static bootstrapping). A member with an
// empty data directory either creates or joins the *named cluster*, whose members --initial-cluster lists. These
// functions find the member's IDs, and check them against the answers of the members that already run. The caller sends
// the requests (join_steps.h).
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/identity.h"
#include "server/base/config/settings.h"
#include "server/startup/start/plan.h"
#include "server/transport/peer/questions.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

// The identity of a new member, and the members of its cluster.
struct Enrolment {
  storage::NodeFacts facts;
  std::vector<api::Member> members;  // sorted by id, so that every member writes the same entry
};

// In all functions, `incarnation` is the random number that identifies this member's data directory. Errors have texts
// for the operator.

// Derives the IDs of a new cluster and of its members from the settings.
absl::StatusOr<Enrolment> NewCluster(const Settings& settings, uint64_t incarnation);

// Decides whether this member may create the cluster. `own` comes from NewCluster, and `lists` are the other members'
// answers. Returns kNoObjection if it may, and kRestored if it must instead join the restored cluster that the others
// run. Returns an error if one of them knows that this member has run before: the member has then lost its data, and
// could vote twice in one term.
absl::StatusOr<NamedPeers> EvaluateNamedPeers(const storage::NodeFacts& own, const MemberLists& lists);

// The running cluster that this member is to join.
struct NamedCluster {
  std::vector<BootstrapMember> members;
  std::vector<std::string> other_peer_urls;
};
// Reads the members from --initial-cluster, or discovers them with --discovery-srv.
absl::StatusOr<NamedCluster> FindNamedCluster(const Settings& settings);

// Finds this member, by its peer URLs, in `existing`, the member list that a running member has sent. Fails if that
// list differs from `named`, if this member has run before, or if a restore of the cluster is incomplete.
absl::StatusOr<Enrolment> JoinNamedCluster(const Settings& settings, uint64_t incarnation, const NamedCluster& named,
                                           const absl::StatusOr<ClusterMembers>& existing);

}  // namespace regent::server
