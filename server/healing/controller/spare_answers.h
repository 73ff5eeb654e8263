// Answers the reports of spares (server/transport/messages/spare_report.h), and passes them on to SpareReports and OtherHistories.
// A spare cannot propose, so the leader also stores the settings that follow from a spare's flags.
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

  // From any thread; `done` runs on the raft loop. `key`: of the sender. PermissionDenied: no member or spare has it.
  void OnReport(std::string key, SpareReport report, SpareDone done);

 private:
  SpareAnswer Answer(const ClusterView& cluster, uint64_t id, const SpareReport& report) const;
  void AdoptFlags(const storage::ClusterSettings& settings, uint64_t id, const SpareReport& report);

  const Parts parts_;
};

}  // namespace regent::server
