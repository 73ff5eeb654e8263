// The cluster that --initial-cluster names: the IDs that a new member gets in it, and what its running members say.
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

// The place of a new member in its cluster.
struct Enrolment {
  storage::NodeFacts facts;
  std::vector<api::Member> members;  // sorted by id, so that every member writes the same entry
};

// `incarnation` is that of the data directory. Errors have texts for the operator.

// Derives the ids of a new cluster.
absl::StatusOr<Enrolment> NewCluster(const Settings& settings, uint64_t incarnation);

// `lists`: the answers of the other members of the new cluster. An error if one of them knows that this one has run before.
absl::StatusOr<NamedPeers> EvaluateNamedPeers(const storage::NodeFacts& own, const MemberLists& lists);

// The running cluster that this member is to join.
struct NamedCluster {
  std::vector<BootstrapMember> members;
  std::vector<std::string> other_peer_urls;
};
absl::StatusOr<NamedCluster> FindNamedCluster(const Settings& settings);

// Finds this member in the list of a running one.
absl::StatusOr<Enrolment> JoinNamedCluster(const Settings& settings, uint64_t incarnation, const NamedCluster& named,
                                           const absl::StatusOr<ClusterMembers>& existing);

}  // namespace regent::server
