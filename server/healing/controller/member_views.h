// Builds the input of the pure functions that choose voters and copies of the data (server/healing/placement), and
// answers questions about the cluster's failure tolerance. The facts about a node come from several places: the applied
// state (`cluster`), Raft's newest configuration, the nodes' health reports, and their loads. This class combines them
// into *views* (server/healing/placement/view.h), and changes nothing.
//
// A *spare* is a node without data, and a *standby* is a member without a vote. A node is *lost* when it has been
// unhealthy for long enough to be replaced. To *retire* a node is to remove it but let it join again with its key pair.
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

  // The state of all members in Raft's newest configuration, standbys included.
  VotersView Voters(const ClusterView& cluster) const;
  // Extends `voters`, a result of Voters, by the spares, in the order of `cluster.spares`.
  PlacementView Placement(const ClusterView& cluster, VotersView voters) const;

  // How many more voters may fail. Negative: the quorum is lost.
  int ToleranceOf(VotersView view) const;
  // The tolerance to show to operators, as clients would notice it. It differs from ToleranceOf in these cases:
  //   * An overloaded voter counts as failed, but does not make the result negative.
  //   * A voter with a full disk does not make it negative either, because it still answers reads and accepts
  //     deletions.
  //   * The result is 0 if a network link is broken that would be needed after a failure.
  //   * The result is 1 if a witness (an external tie-breaker) lets either of two voters continue.
  int ShownTolerance(VotersView view) const;
  // Whether the quorum remains if the member `id` fails. With `since`, only members that have answered after that time
  // count.
  bool HoldsWithout(VotersView view, raft::NodeId id, std::optional<MonotonicTime> since = std::nullopt) const;
  // Whether the member or spare is lost and has been silent for 10 election timeouts, so that a joining machine may
  // take over its name (JoinFacts::is_gone).
  bool IsGone(uint64_t id) const;
  // Whether self-healing is on and no copy of the data is missing. A new node then joins as a spare.
  bool HasEnoughCopies(const ClusterView& cluster) const;
  // For a join into a full cluster: the removal of the standby, or else of the spare, that has been silent longest and
  // for which IsGone holds. nullopt: no node can be retired.
  std::optional<api::MemberRemoveRequest> MakeRoom(const ClusterView& cluster) const;
  // The request that removes the member `id`. The request retires the member if that member has a key pair of its own,
  // and the cluster's command format supports retirement.
  api::MemberRemoveRequest RetirementOf(const ClusterView& cluster, uint64_t id) const;

 private:
  const Parts parts_;
};

}  // namespace regent::server
