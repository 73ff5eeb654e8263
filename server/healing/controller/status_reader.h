// Assembles the status that operators see, for example in `regent status` (server/healing/health/cluster_status.h): the
// role and the health of each node, the failure tolerance, the alarms, and the changes that the leader plans.
//
// These facts are spread over the components that Membership (membership.h) owns. This class only reads them and
// changes nothing. It asks no other node, so it also works without a leader.
//
// Owner: the raft loop.
#pragma once

#include "server/core/membership/directory.h"
#include "server/healing/controller/controller.h"
#include "server/healing/controller/copy_controller.h"
#include "server/healing/controller/member_views.h"
#include "server/healing/health/cluster_status.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/node_loads.h"
#include "server/healing/health/own_progress.h"
#include "server/healing/health/spare_reports.h"
#include "server/healing/history/history_guard.h"
#include "server/healing/history/left_behind.h"
#include "server/healing/history/other_histories.h"

namespace regent::server {

class StatusReader {
 public:
  // The components to read. They must outlive the reader.
  struct Parts {
    Replica& replica;
    const Directory& directory;
    const MemberViews& views;
    const MemberReports& reports;
    const SpareReports& spare_reports;
    const NodeLoads& loads;
    Controller& controller;
    const CopyController& copy_controller;
    const HistoryGuard& history;
    const OtherHistories& other_histories;
    const LeftBehind& left_behind;
    const OwnProgress& progress;
  };

  explicit StatusReader(const Parts& parts) : parts_(parts) {}

  // The status as this member knows it now.
  ClusterStatus Read() const;

 private:
  MemberStatus StatusOf(const ClusterView& cluster, const VotersView& view, const MemberView& member) const;
  void AddRepairs(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const;
  void AddSpares(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const;

  const Parts parts_;
};

}  // namespace regent::server
