// What this member knows about the nodes, as input for the pure functions of server/healing/placement. Combines the applied state
// (`cluster`) with Raft's newest configuration, the reports of members and spares, and their loads. It changes nothing.
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <optional>

#include "api/contract/requests.h"
#include "server/core/membership/cluster_view.h"
#include "server/core/replica/replica.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/node_loads.h"
#include "server/healing/health/own_progress.h"
#include "server/healing/health/spare_reports.h"
#include "server/healing/placement/placement.h"
#include "server/healing/placement/view.h"

namespace regent::server {

class MemberViews {
 public:
  struct Parts {
    Replica& replica;
    const MemberReports& reports;
    const SpareReports& spare_reports;
    const NodeLoads& loads;
    const OwnProgress& progress;
  };

  explicit MemberViews(const Parts& parts) : parts_(parts) {}

  VotersView Voters(const ClusterView& cluster) const;
  // Adds the spares, in the order of `cluster.spares`.
  PlacementView Placement(const ClusterView& cluster, VotersView voters) const;

  // How many more voters may fail. Negative: the quorum is lost.
  int ToleranceOf(VotersView view) const;
  // The same as clients would notice it: without overloaded voters, and 0 if a link is missing that a failure would need.
  // Full disks do not make it negative, because their members still answer reads and accept deletions.
  int ShownTolerance(VotersView view) const;
  // The quorum remains if this member fails. With `since`, only members count that have answered after that time.
  bool HoldsWithout(VotersView view, raft::NodeId id, std::optional<MonotonicTime> since = std::nullopt) const;
  bool IsGone(uint64_t id) const;  // as JoinFacts::is_gone
  // Healing is on and no copy is missing, so a new node joins as a spare.
  bool HasEnoughCopies(const ClusterView& cluster) const;
  // The removal that makes room for a join; nullopt: no node can be retired.
  std::optional<api::MemberRemoveRequest> MakeRoom(const ClusterView& cluster) const;
  // The removal of a member. If possible, it lets the machine join again with its key.
  api::MemberRemoveRequest RetirementOf(const ClusterView& cluster, uint64_t id) const;

 private:
  const Parts parts_;
};

}  // namespace regent::server
