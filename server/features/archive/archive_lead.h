// The leader's scheduler for the archive, the cluster's continuous backup. ArchiveLead decides what to upload next,
// when to examine the bucket, and what the cluster must record. Its owner, the Uploader, performs the uploads and
// reports the results. One ArchiveLead lives for one Raft term and one timeline (one run of the archive, with its own
// objects).
//
// The cluster agrees on numbered restore points, which are revisions. Each needs a log, with the changes since the
// previous restore point, and some get a base, a full copy of the keys. Logs that cannot be sent yet wait in the spool
// on the local disk. A lost log leaves a hole, a period that cannot be restored, and a new base must follow. The
// progress (storage::ArchiveProgress) is the cluster's record of what the bucket holds.
//
// The bucket is examined in three ways:
//   * A check lists the new objects, to correct the progress and to detect another writer, such as a cloned cluster.
//   * An audit tests that the newest base still exists (base_audit.h).
//   * Upkeep verifies a new base, deletes expired objects, and looks for other timelines (upkeep.h).
//
// A new leader starts from the replicated progress, which may be slightly stale, and corrects it with a check. A
// deposed leader does no harm: it writes only objects that its successor would also write, and its commands are
// refused.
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
  // The inputs of a decision: the replicated state, the settings and the time.
  struct Moment {
    const storage::ArchiveState& state;
    const storage::ArchiveSettings& settings;
    MonotonicTime now;
    int64_t unix_seconds = 0;  // from ArchiveClock; 0: no clock can be trusted
    // Whether the bucket has reported its time, which retention waits for. A bucket that is a directory reports its
    // time only after a write.
    bool is_time_confirmed = false;

    Duration interval() const { return std::chrono::seconds(settings.interval_seconds); }
  };

  ArchiveLead(const ArchiveOptions& options, const KeptHistory& history, const storage::ArchiveState& state);

  uint64_t timeline() const { return timeline_; }
  const storage::ArchiveProgress& progress() const { return progress_; }
  // The restore point that was last passed to OnSealed. The archive no longer needs the store's history up to there.
  const storage::RestorePoint& sealed() const { return sealed_restore_point_; }
  // Whether the archive cannot advance without a new base, because it has no usable base or a log is lost.
  bool needs_base() const { return progress_.restorable.number == 0 || lost_through_ > progress_.restorable.number; }

  // Returns a writer for the next log that neither the bucket nor the spool has, if there is such a log. The same log
  // is returned again until OnSealed.
  std::optional<storage::SeriesWriter> NextLog(const Moment& moment, const Spool& spool);
  // Returns a writer for a base if a base should begin now, and otherwise nullopt. A base needs a recent check and a
  // recent restore point. If either is lacking, this function asks for it and returns nullopt, so call it again later.
  std::optional<storage::SeriesWriter> NextBase(const Moment& moment);
  // Call it when all objects of this restore point's log are encrypted ("sealed"), and are in the bucket or in the
  // spool.
  void OnSealed(const storage::RestorePoint& restore_point);
  // Call it when the log of the restore point `number` cannot be produced.
  void OnLost(uint64_t number);
  // Call it when all objects of a base or a log are in the bucket.
  void OnStored(const Moment& moment, const storage::Series& series);

  bool IsCheckDue(MonotonicTime now) const { return !is_foreign_ && now >= next_check_; }
  void CheckSoon() { next_check_ = {}; }
  // Lists the objects that were added since the last check, and corrects the progress. Returns only errors of the
  // bucket.
  absl::Status Check(const Moment& moment, storage::Bucket& bucket);

  bool IsAuditDue(MonotonicTime now) const;
  // Takes one step of the audit. Returns only errors of the bucket; damage leads to a new base and to an incident, a
  // fault that the status reports to the operator.
  absl::Status Audit(const Moment& moment, storage::Bucket& bucket);

  // Returns an upkeep job if one is due. The caller fills in the encryption key, runs the job, and must then call
  // OnUpkeep.
  std::optional<UpkeepJob> NextUpkeep(const Moment& moment, bool uploads_fail);
  void OnUpkeep(const Moment& moment, const UpkeepJob& job, const UpkeepResult& result);

  // Returns the commands that the leader must propose, because `state` does not reflect them yet. `error` says why
  // uploads fail, or is empty. The caller must complete two kinds of commands: kMark (add a restore point) with that
  // restore point, and kFork (leave a timeline that another cluster also writes) with the new timeline's ID.
  std::vector<api::ArchiveRequest> Requests(const storage::ArchiveState& state, const std::string& error);

 private:
  absl::Status CheckHoles(storage::Bucket& bucket);
  void OnDamage(const Moment& moment, const std::string& what);

  const ArchiveOptions& options_;
  const KeptHistory& history_;
  const uint64_t timeline_;
  storage::ArchiveProgress progress_;
  StoredLogs stored_;          // uploaded logs after progress_.restorable
  uint64_t done_through_ = 0;  // the logs up to this number are stored, spooled or lost
  uint64_t lost_through_ = 0;  // the number of the last lost log
  storage::RestorePoint sealed_restore_point_;

  std::optional<uint64_t> wants_restore_point_after_;  // request a restore point while this number is the newest
  std::string incident_;                               // a fault for the operator that the cluster has not recorded yet
  bool is_foreign_ = false;  // another writer uses this timeline, so the cluster must begin a new one

  std::optional<MonotonicTime> checked_at_;
  MonotonicTime next_check_;
  int hole_checks_ = 0;  // checks since the last hole, for their back-off
  BaseAudit audit_;
  MonotonicTime next_audit_;
  std::optional<MonotonicTime> audit_begun_;
  std::string audit_refusal_;  // why the bucket refuses the audit; kept until a step succeeds
  MonotonicTime next_base_;
  int damages_ = 0;  // consecutive findings of damage, for the back-off of new bases
  bool is_in_upkeep_ = false;
  MonotonicTime next_verification_;
  int failed_verifications_ = 0;  // consecutive verifications that could not be completed
  std::optional<MonotonicTime> pruned_at_;
  int failed_prunings_ = 0;  // consecutive runs of retention that failed because of an outage
  absl::Status verified_, pruned_;
  TimelineEnds timelines_;
  MonotonicTime next_survey_;
  Duration interval_{0};  // the interval with which next_survey_ and next_audit_ were planned
};

}  // namespace regent::server
