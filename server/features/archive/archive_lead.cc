#include "server/features/archive/archive_lead.h"

#include <algorithm>
#include <utility>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "raft/planted_bug.h"

namespace regent::server {
namespace {

using storage::SeriesKind;

constexpr Duration kOneDay = std::chrono::seconds(kDaySeconds);
constexpr std::chrono::seconds kRecently{300};
constexpr int kIntervalsBetweenLooks = 8;  // at the base, and at each timeline

Duration Doubled(Duration first, int times) { return std::min(first * (int64_t{1} << std::min(times, 17)), kOneDay); }

}  // namespace

ArchiveLead::ArchiveLead(const ArchiveOptions& options, const KeptHistory& history, const storage::ArchiveState& state)
    : options_(options),
      history_(history),
      timeline_(state.timeline),
      progress_(state.progress),
      done_through_(std::max(progress_.restorable, progress_.checked).number) {
  if (PLANTED(options.mutants.base_at_each_term)) progress_.restorable = {};
  if (PLANTED(options.mutants.forks_at_each_term)) is_foreign_ = progress_.base.number != 0;
}

// ---- logs and bases ------------------------------------------------------------------------------------------------

std::optional<storage::SeriesWriter> ArchiveLead::NextLog(const Moment& moment, const Spool& spool) {
  // The spool or the bucket may have lost the next log, or a list has shown a base.
  if (const uint64_t reached = progress_.restorable.number;
      !needs_base() && (done_through_ == 0 || (done_through_ > reached && !spool.HasEnd(timeline_, reached + 1)))) {
    done_through_ = reached;
  }
  const uint64_t newest = moment.state.newest.restore_point.number;
  if (is_foreign_ || done_through_ == 0 || done_through_ >= newest) return std::nullopt;
  const std::vector<storage::FrozenStore> stores = history_.Stores(timeline_);
  while (!stores.empty() && done_through_ < newest) {
    const uint64_t number = done_through_ + 1;
    if (number <= progress_.restorable.number || stored_.contains(number) || spool.HasEnd(timeline_, number)) {
      done_through_ = number;
    } else if (auto log =
                   storage::SeriesWriter::Open(stores, timeline_, SeriesKind::kLog, number, options_.part_bytes)) {
      return log;
    } else {
      OnLost(number);
    }
  }
  return std::nullopt;
}

void ArchiveLead::OnSealed(const storage::RestorePoint& restore_point) {
  done_through_ = std::max(done_through_, restore_point.number);
  sealed_restore_point_ = restore_point;
}

void ArchiveLead::OnLost(uint64_t number) {
  LOG_IF(WARNING, !needs_base()) << "this member lacks changes that the archive needs, so a new base will follow";
  done_through_ = std::max(done_through_, number);
  lost_through_ = std::max(lost_through_, number);
}

// An ordinary base begins where the log has arrived, so it never overtakes the log. Retention relies on the time of a
// base, so its restore point must be recent by the bucket's clock. Later checks begin at the base, so each base needs a
// check before it.
std::optional<storage::SeriesWriter> ArchiveLead::NextBase(const Moment& moment) {
  if (is_foreign_ || moment.now < next_base_) return std::nullopt;
  if (!needs_base() && (is_in_upkeep_ || moment.unix_seconds == 0 ||
                        !IsBaseDue(progress_, moment.settings, options_.log_bytes_min, moment.unix_seconds)))
    return std::nullopt;
  if (!checked_at_.has_value() || *checked_at_ < std::max(next_base_, moment.now - kRecently)) {
    CheckSoon();
    return std::nullopt;
  }
  const storage::RestorePoint& newest = moment.state.newest.restore_point;
  const storage::RestorePoint& restore_point = needs_base() ? newest : progress_.restorable;
  std::optional<storage::SeriesWriter> base;
  if (restore_point.number > progress_.base.number && restore_point.time != 0 &&
      std::abs(moment.unix_seconds - restore_point.time) <= kRecently.count()) {
    base = storage::SeriesWriter::Open(history_.Stores(timeline_), timeline_, SeriesKind::kBase, restore_point.number,
                                       options_.part_bytes);
  }
  if (!base.has_value() && restore_point == newest) wants_restore_point_after_ = newest.number;
  if (base.has_value() && done_through_ == 0) done_through_ = restore_point.number;
  return base;
}

void ArchiveLead::OnStored(const Moment& moment, const storage::Series& series) {
  const storage::RestorePoint& restore_point = series.id.restore_point;
  if (series.id.timeline != timeline_) return;
  if (series.id.kind == SeriesKind::kLog) {
    if (PLANTED(options_.mutants.checks_always)) progress_.verified_number = 0;
    stored_.insert_or_assign(restore_point.number, series);
    return AddLogs(stored_, progress_);
  }
  if (restore_point.number <= progress_.base.number) return;  // a list has shown it
  if (restore_point.number > progress_.restorable.number) {
    hole_checks_ = 0;
    CheckSoon();
  }
  AddBase(series, stored_, progress_);
  if (PLANTED(options_.mutants.hides_holes)) progress_.holes.clear();
  next_base_ = moment.now + moment.interval();
  LOG(INFO) << "the archive has a new base of revision " << restore_point.revision << ", with " << series.bytes
            << " bytes";
}

// ---- checks --------------------------------------------------------------------------------------------------------

absl::Status ArchiveLead::Check(const Moment& moment, storage::Bucket& bucket) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<storage::Series> bases,
                          storage::ListSeries(bucket, timeline_, SeriesKind::kBase, progress_.base.number));
  REGENT_ASSIGN_OR_RETURN(std::vector<storage::Series> listed,
                          storage::ListSeries(bucket, timeline_, SeriesKind::kLog, progress_.checked.number));
  StoredLogs logs = CompleteLogs(listed);
  listed.insert(listed.end(), bases.begin(), bases.end());
  const std::vector<storage::FrozenStore> stores = history_.Stores(timeline_);
  if (stores.empty()) return absl::CancelledError("the timeline has ended");
  const storage::Rows& rows = *stores.back().rows;
  const std::optional<storage::Series> foreign =
      FindForeign(listed, storage::LoadArchive(rows), [&rows](uint64_t number) {
        const std::optional<storage::RestorePointRow> row = storage::LoadRestorePoint(rows, number);
        return row.has_value() ? std::optional(row->restore_point) : std::nullopt;
      });
  if (foreign.has_value() && !PLANTED(options_.mutants.ignores_other_histories)) {
    is_foreign_ = true;
    incident_ = "the archive began a new timeline, because " +
                storage::NumberPrefix(timeline_, foreign->id.kind, foreign->id.restore_point.number) +
                " has changes that this cluster lacks: a copy of it has used the archive, or it went back in time";
    return absl::OkStatus();
  }
  const storage::RestorePoint before = progress_.restorable;
  stored_ = std::move(logs);
  Reconcile(bases, stored_, progress_);
  if (before.number != 0 && progress_.restorable.number == 0) {
    OnDamage(moment,
             "the base " + storage::NumberPrefix(timeline_, SeriesKind::kBase, progress_.base.number) + " is missing");
  } else if (progress_.restorable < before) {
    LOG(WARNING) << "the bucket has lost "
                 << storage::NumberPrefix(timeline_, SeriesKind::kLog, progress_.restorable.number + 1);
  }
  REGENT_RETURN_IF_ERROR(CheckHoles(bucket));
  checked_at_ = moment.now;
  next_check_ = moment.now + (progress_.holes.empty() ? kOneDay : Doubled(moment.interval(), hole_checks_++));
  return absl::OkStatus();
}

// The spool of any member may fill a hole later. While its first log is missing, the others need not be listed.
absl::Status ArchiveLead::CheckHoles(storage::Bucket& bucket) {
  std::vector<storage::ArchiveHole> holes;
  for (storage::ArchiveHole hole : progress_.holes) {
    for (const uint64_t last : {hole.from.number + 1, hole.to.number}) {
      REGENT_ASSIGN_OR_RETURN(const std::vector<storage::Series> listed,
                              storage::ListSeries(bucket, timeline_, SeriesKind::kLog, hole.from.number + 1, last));
      hole.from = Follow(hole.from, CompleteLogs(listed));
      if (hole.from.number < last) break;
    }
    if (hole.from.number < hole.to.number) holes.push_back(hole);
  }
  progress_.holes = std::move(holes);
  return absl::OkStatus();
}

bool ArchiveLead::IsAuditDue(MonotonicTime now) const {
  return !is_foreign_ && progress_.restorable.number != 0 && now >= next_audit_ &&
         !PLANTED(options_.mutants.trusts_base);
}

// On a thin link, audits take at most a fifth of the time.
absl::Status ArchiveLead::Audit(const Moment& moment, storage::Bucket& bucket) {
  const absl::StatusOr<BaseAudit::Result> result = audit_.Step(bucket, timeline_, progress_);
  const MonotonicTime begun = std::exchange(audit_begun_, std::nullopt).value_or(moment.now);
  if (!result.ok() && !absl::IsDataLoss(result.status())) {
    next_audit_ = moment.now + moment.interval();
    if (!absl::IsUnavailable(result.status()) && !absl::IsCancelled(result.status()) && audit_refusal_.empty())
      audit_refusal_ = std::string(result.status().message());
    return result.status();
  }
  audit_refusal_.clear();
  if (!result.ok()) {
    OnDamage(moment, std::string(result.status().message()));
  } else if (*result == BaseAudit::Result::kGoesOn) {
    audit_begun_ = begun;
    return absl::OkStatus();
  } else if (*result == BaseAudit::Result::kLacksLog) {
    progress_.checked = progress_.base;
    CheckSoon();
  }
  next_audit_ = std::max(begun + kIntervalsBetweenLooks * moment.interval(), moment.now + 4 * (moment.now - begun));
  return absl::OkStatus();
}

// A bucket that damages every base must not get them without a pause.
void ArchiveLead::OnDamage(const Moment& moment, const std::string& what) {
  incident_ = "the archive was damaged, and gets a new base: " + what;
  progress_.restorable = {};
  progress_.verified_number = 0;
  pruned_at_.reset();  // it finds the oldest base
  next_base_ = moment.now + Doubled(moment.interval(), damages_++) - moment.interval();
}

// ---- upkeep --------------------------------------------------------------------------------------------------------

// Retention goes on while uploads fail, because the bucket may be full. After damage, it waits for a new base.
// It also waits until the cluster has recorded the newest base and the last verified one. The next leader starts from that record,
// and would take a deleted base for damage.
std::optional<UpkeepJob> ArchiveLead::NextUpkeep(const Moment& moment, bool uploads_fail) {
  if (std::exchange(interval_, moment.interval()) > moment.interval()) next_audit_ = next_survey_ = {};
  const bool awaits_base = uploads_fail ? progress_.restorable.number == 0 : needs_base();
  if (is_foreign_ || is_in_upkeep_ || !checked_at_.has_value() || awaits_base || moment.unix_seconds == 0)
    return std::nullopt;
  if (moment.settings.metered) {
    progress_.verified_number = 0;
    verified_ = absl::OkStatus();
  }
  Duration pruning_pause =
      std::clamp<Duration>(std::chrono::seconds(moment.settings.keep_seconds / 4), moment.interval(), kOneDay);
  if (failed_prunings_ > 0) pruning_pause = std::min(pruning_pause, Doubled(moment.interval(), failed_prunings_));
  const storage::ArchiveProgress& recorded = moment.state.progress;
  const bool is_recorded = recorded.base == progress_.base && recorded.verified_number == progress_.verified_number;
  UpkeepJob job{.timeline = timeline_,
                .progress = progress_,
                .verifies = !uploads_fail && !moment.settings.metered &&
                            progress_.verified_number != progress_.base.number && moment.now >= next_verification_,
                .prunes = is_recorded && moment.is_time_confirmed &&
                          (!pruned_at_.has_value() || moment.now >= *pruned_at_ + pruning_pause),
                .keep_seconds = moment.settings.keep_seconds,
                .now = moment.unix_seconds};
  if (PLANTED(options_.mutants.halves_keep)) job.keep_seconds /= 2;
  if (PLANTED(options_.mutants.deletes_nothing)) job.prunes = false;
  if (PLANTED(options_.mutants.verifies_across_holes)) job.progress.holes.clear();
  if (!uploads_fail && moment.now >= next_survey_) job.timelines = timelines_;
  is_in_upkeep_ = job.verifies || job.prunes || job.timelines.has_value();
  return is_in_upkeep_ ? std::optional(std::move(job)) : std::nullopt;
}

void ArchiveLead::OnUpkeep(const Moment& moment, const UpkeepJob& job, const UpkeepResult& result) {
  is_in_upkeep_ = false;
  if (result.timelines.has_value()) {
    timelines_ = *result.timelines;
    // An idle cluster must show that it still runs.
    if (IsReplaced(timelines_, timeline_, moment.state.newest.restore_point))
      wants_restore_point_after_ = moment.state.newest.restore_point.number;
  }
  if (job.timelines.has_value())
    next_survey_ =
        moment.now + kIntervalsBetweenLooks * std::max<int64_t>(std::ssize(timelines_), 1) * moment.interval();
  if (absl::IsDataLoss(result.verified)) return OnDamage(moment, std::string(result.verified.message()));
  if (absl::IsCancelled(result.verified) || absl::IsCancelled(result.pruned)) return;
  if (job.verifies) verified_ = result.verified;
  if (job.verifies && verified_.ok()) {
    progress_.verified_number = job.progress.base.number;
    progress_.verified_at = moment.unix_seconds;
    damages_ = failed_verifications_ = 0;
  } else if (job.verifies) {
    const Duration pause = Doubled(moment.interval(), failed_verifications_++);
    next_verification_ = moment.now + pause;
    if (pause == kOneDay) progress_.verified_number = 0;  // it reads only the newest base, and lets retention go on
  }
  if (job.prunes) {
    pruned_ = result.pruned;
    const bool is_outage = absl::IsUnavailable(pruned_) || (!pruned_.ok() && !progress_.error.empty());
    pruned_at_ = moment.now;
    failed_prunings_ = is_outage ? failed_prunings_ + 1 : 0;
  }
  if (result.oldest.has_value()) {
    progress_.oldest = result.oldest->time;
    std::erase_if(progress_.holes, [&](const storage::ArchiveHole& hole) { return hole.to <= result.oldest; });
  }
}

std::vector<api::ArchiveRequest> ArchiveLead::Requests(const storage::ArchiveState& state, const std::string& error) {
  using Kind = api::ArchiveRequest::Kind;
  if (is_foreign_) return {{.kind = Kind::kFork, .timeline = timeline_, .data = incident_}};
  std::vector<api::ArchiveRequest> requests;
  if (incident_ == state.incident) incident_.clear();
  if (!incident_.empty()) requests.push_back({.kind = Kind::kIncident, .timeline = timeline_, .data = incident_});
  if (wants_restore_point_after_ == state.newest.restore_point.number)
    requests.push_back({.kind = Kind::kMark, .timeline = timeline_});
  progress_.error = error.empty() ? audit_refusal_ : error;
  progress_.warning = pruned_.ok() ? "" : "cannot delete old objects: " + std::string(pruned_.message());
  if (!verified_.ok()) progress_.warning = "cannot verify the archive: " + std::string(verified_.message());
  if (const std::string rival = RivalText(timelines_, timeline_); !rival.empty())
    progress_.warning = rival + (progress_.warning.empty() ? "" : "; " + progress_.warning);
  if (progress_ != state.progress)
    requests.push_back(
        {.kind = Kind::kProgress, .timeline = timeline_, .data = storage::EncodeArchiveProgress(progress_)});
  return requests;
}

}  // namespace regent::server
