// The cluster that --initial-cluster names: the IDs that a new member gets in it, and what its running members say.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/settings.h"
#include "server/peer/hello.h"
#include "server/start/plan.h"
#include "storage/disk/data_folder.h"

namespace regent::server {

// Asks one member for its list, as FetchMembers does. Blocks for a moment.
using AskMember =
    std::function<absl::StatusOr<ClusterMembers>(const std::vector<std::string>& peer_urls, const std::string& key)>;

// The place of a new member in its cluster.
struct Enrolment {
  storage::NodeFacts facts;
  std::vector<api::Member> members;  // sorted by id, so that every member writes the same entry
};

// `incarnation` is that of the data directory. Errors have texts for the operator.

// Derives the ids of a new cluster.
absl::StatusOr<Enrolment> NewCluster(const Settings& settings, uint64_t incarnation);

// An error if a member knows that this one has run before.
absl::StatusOr<NamedPeers> AskNamedPeers(const Settings& settings, uint64_t incarnation, const AskMember& ask);

// Finds this member in the list of a running one.
absl::StatusOr<Enrolment> JoinNamedCluster(const Settings& settings, uint64_t incarnation, const AskMember& ask);

}  // namespace regent::server
