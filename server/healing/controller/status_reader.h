// Collects the status for operators (cluster_status.h) from the parts of Membership. It changes nothing.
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

  ClusterStatus Read() const;

 private:
  MemberStatus StatusOf(const ClusterView& cluster, const VotersView& view, const MemberView& member) const;
  void AddRepairs(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const;
  void AddSpares(const ClusterView& cluster, const VotersView& view, ClusterStatus& status) const;

  const Parts parts_;
};

}  // namespace regent::server
