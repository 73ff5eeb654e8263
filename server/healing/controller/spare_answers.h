// A member's handler for the heartbeats of spares. A *spare* is a node without data that forwards its clients' calls.
// Raft does not know it, so it sends periodic reports to all members (server/transport/messages/spare_report.h).
//
// This class answers each report with the list of members and the state of the cluster. It passes the report on to
// SpareReports, which tracks the health of spares, and to OtherHistories, which detects a split brain. A spare cannot
// propose log entries, so on the leader this class also stores the settings that follow from a spare's flags: its zone,
// and whether it has a backup directory.
//
// Owner: the raft loop.
#pragma once

#include <cstdint>
#include <string>

#include "server/core/membership/directory.h"
#include "server/core/membership/leadership.h"
#include "server/healing/controller/member_views.h"
#include "server/healing/controller/own_settings.h"
#include "server/healing/health/member_reports.h"
#include "server/healing/health/own_progress.h"
#include "server/healing/health/spare_reports.h"
#include "server/healing/history/other_histories.h"
#include "server/transport/messages/spare_report.h"

namespace regent::server {

class SpareAnswers {
 public:
  struct Parts {
    Replica& replica;
    const Leadership& leadership;
    const Directory& directory;
    const MemberViews& views;
    const MemberReports& reports;
    const OwnProgress& progress;
    SpareReports& spare_reports;
    OtherHistories& other_histories;
    OwnSettings& own_settings;
  };

  explicit SpareAnswers(const Parts& parts) : parts_(parts) {}

  // May be called from any thread; `done` runs on the raft loop. `key` identifies the public key of the sender. Fails
  // with PermissionDenied if no member or spare has that key, and also fails if the report's peer URLs are invalid.
  void OnReport(std::string key, SpareReport report, SpareDone done);

 private:
  SpareAnswer Answer(const ClusterView& cluster, uint64_t id, const SpareReport& report) const;
  void AdoptFlags(const storage::ClusterSettings& settings, uint64_t id, const SpareReport& report);

  const Parts parts_;
};

}  // namespace regent::server
