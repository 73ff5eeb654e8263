// What the leader knows and decides about the archive during one term and timeline: which log and which base come next, when
// the bucket is checked, and what the cluster must record. uploader.h carries the objects to the bucket.
//
// It starts from the replicated progress, which may be a little old, and corrects that by a list of the bucket. A leader that
// has been replaced without knowing it writes only objects that its successor would write, too, and its commands are refused.
//
// Owner: the archive loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/features/archive/archive_options.h"
#include "server/features/archive/archive_rules.h"
#include "server/features/archive/base_audit.h"
#include "server/features/archive/kept_history.h"
#include "server/features/archive/spool.h"
#include "server/features/archive/upkeep.h"

namespace regent::server {

class ArchiveLead {
 public:
  // The circumstances of a step.
  struct Moment {
    const storage::ArchiveState& state;
    const storage::ArchiveSettings& settings;
    MonotonicTime now;
    int64_t unix_seconds = 0;        // 0: no clock can be trusted
    bool is_time_confirmed = false;  // by the bucket. A directory shows its time only when it is written

    Duration interval() const { return std::chrono::seconds(settings.interval_seconds); }
  };

  ArchiveLead(const ArchiveOptions& options, const KeptHistory& history, const storage::ArchiveState& state);

  uint64_t timeline() const { return timeline_; }
  const storage::ArchiveProgress& progress() const { return progress_; }
  const storage::RestorePoint& sealed() const {
    return sealed_restore_point_;
  }  // the history up to it is not needed any more
  // Without a new base, `restorable` would stay where it is.
  bool needs_base() const { return progress_.restorable.number == 0 || lost_through_ > progress_.restorable.number; }

  // The next log that neither the bucket nor the spool has. It is returned again until OnSealed.
  std::optional<storage::SeriesWriter> NextLog(const Moment& moment, const Spool& spool);
  // A base that should begin now. It may first ask for a check or a restore point.
  std::optional<storage::SeriesWriter> NextBase(const Moment& moment);
  void OnSealed(const storage::RestorePoint& restore_point);  // all parts of its log are in the bucket or in the spool
  void OnLost(uint64_t number);                               // its log cannot be made
  void OnStored(const Moment& moment, const storage::Series& series);

  bool IsCheckDue(MonotonicTime now) const { return !is_foreign_ && now >= next_check_; }
  void CheckSoon() { next_check_ = {}; }
  // Lists the names since the last check. The error is that of the bucket.
  absl::Status Check(const Moment& moment, storage::Bucket& bucket);

  bool IsAuditDue(MonotonicTime now) const;
  // One step of base_audit.h. The error is that of the bucket.
  absl::Status Audit(const Moment& moment, storage::Bucket& bucket);

  // Each job needs an OnUpkeep. The caller adds the key.
  std::optional<UpkeepJob> NextUpkeep(const Moment& moment, bool uploads_fail);
  void OnUpkeep(const Moment& moment, const UpkeepJob& job, const UpkeepResult& result);

  // The commands that the cluster has not applied yet. The caller completes those of the kinds kMark and kFork.
  std::vector<api::ArchiveRequest> Requests(const storage::ArchiveState& state, const std::string& error);

 private:
  absl::Status CheckHoles(storage::Bucket& bucket);
  void OnDamage(const Moment& moment, const std::string& what);

  const ArchiveOptions& options_;
  const KeptHistory& history_;
  const uint64_t timeline_;
  storage::ArchiveProgress progress_;
  StoredLogs stored_;          // above `restorable`
  uint64_t done_through_ = 0;  // the logs up to this number are stored, spooled or lost
  uint64_t lost_through_ = 0;  // the last lost one
  storage::RestorePoint sealed_restore_point_;

  std::optional<uint64_t> wants_restore_point_after_;
  std::string incident_;     // that the cluster has not recorded yet
  bool is_foreign_ = false;  // another history writes this timeline

  std::optional<MonotonicTime> checked_at_;
  MonotonicTime next_check_;
  int hole_checks_ = 0;  // since the last hole
  BaseAudit audit_;
  MonotonicTime next_audit_;
  std::optional<MonotonicTime> audit_begun_;
  std::string audit_refusal_;  // until a step succeeds
  MonotonicTime next_base_;
  int damages_ = 0;  // in a row
  bool is_in_upkeep_ = false;
  MonotonicTime next_verification_;
  int failed_verifications_ = 0;  // in a row, without a result
  std::optional<MonotonicTime> pruned_at_;
  int failed_prunings_ = 0;  // in a row, because of an outage
  absl::Status verified_, pruned_;
  TimelineEnds timelines_;
  MonotonicTime next_survey_;
  Duration interval_{0};  // by which that and the next audit were planned
};

}  // namespace regent::server
