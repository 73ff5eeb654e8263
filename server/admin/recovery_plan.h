// Decides whether `regent recover` may continue the cluster with the member that is asked, after the quorum was lost for
// good. A pure function of the status.
//
// The member with the most up-to-date log among those that respond must be chosen, because it has the most acknowledged
// writes. That may be a standby.
#pragma once

#include <string>

#include "server/admin/operator_commands.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

struct RecoveryPlan {
  bool may_begin = false;
  CommandAnswer answer;
};

// `status` must be complete: the member has listened to the others for a few seconds. `feature_warnings` are whole lines.
RecoveryPlan PlanRecovery(const ClusterStatus& status, OperatorCommands::Confirmed confirmed,
                          const std::string& feature_warnings = "");

// A majority of the voters responds, so that the quorum returns without a recovery.
bool MajorityResponds(const ClusterStatus& status);

}  // namespace regent::server
