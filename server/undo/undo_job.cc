#include "server/undo/undo_job.h"

#include <algorithm>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/bucket/retrying_bucket.h"
#include "server/runtime/json_log.h"
#include "server/undo/deletion_rules.h"
#include "server/undo/deletion_search.h"
#include "server/undo/kubernetes_keys.h"
#include "server/undo/live_keys.h"
#include "server/undo/undo_plan.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kUploadPollInterval{50};
constexpr std::chrono::seconds kUploadErrorPatience{15};  // an error in the status may be outdated
constexpr int kObservedSeconds = 30;
constexpr storage::SortedRows::Options kCreationSort{.run_bytes = 4 << 20, .read_bytes = 4 << 20};

// Changes after the last mark cannot matter for an earlier target.
bool IsTargetArchived(const UndoOrder& order, const storage::Mark& restorable) {
  return order.revision.value_or(INT64_MAX) <= restorable.revision || order.time.value_or(INT64_MAX) < restorable.time;
}

// Within a log, this is the second in which the next change was made.
absl::StatusOr<int64_t> TimeOfTarget(const storage::ArchiveSource& source, const storage::RestorePlan& target) {
  if (target.time != 0 || target.reaches_last_mark) return target.time;
  REGENT_ASSIGN_OR_RETURN(const storage::SeriesEnd end, ReadSeriesEnd(source, target.marks.back().log));
  const auto later = std::ranges::upper_bound(end.notes, target.revision, {}, &storage::TimeNote::revision);
  return later == end.notes.end() ? target.marks.back().mark().time : later->second - 1;
}

absl::Status WhyNotCreated(std::string_view key, const absl::Status& error) {
  const std::string why = error == api::ErrNoSpace()
                              ? "the quota or a disk is full. Free space or raise --quota-backend-bytes"
                              : std::string(error.message());
  return {error.code(), "stopped at " + QuoteKey(key) + ": " + why + ". See regent status"};
}

class UndoJob {
 public:
  UndoJob(const UndoParts& parts, const UndoOrder& order, const ArchiveControl::Access& access, storage::Bucket& bucket,
          UndoProgress& progress)
      : parts_(parts),
        order_(order),
        timeline_(access.timeline),
        progress_(progress),
        source_{bucket, access.key, [&progress](uint64_t) { return progress.Check(); }} {}

  absl::Status Run();

 private:
  using Values = storage::RowCursor::Values;
  using VisitKey = absl::FunctionRef<absl::Status(uint64_t index, std::string_view key, std::string_view value)>;

  absl::Status RefuseTerminating();
  absl::StatusOr<storage::Mark> ArchiveLatestChanges();
  absl::StatusOr<storage::Catalog> ListOwnHistory(const storage::Mark& newest);
  absl::StatusOr<storage::RestorePlan> ChooseTarget();
  absl::Status MakePlan();
  absl::Status AddToPlan(const storage::ArchivedChange& change, UndoPlan& plan);
  absl::Status Write();
  absl::Status Observe();
  absl::Status VisitAbsent(const std::string& activity, Values values, VisitKey visit);

  const UndoParts& parts_;
  const UndoOrder& order_;
  const UndoScope& scope_ = order_.scope;
  const uint64_t timeline_;
  UndoProgress& progress_;
  const storage::ArchiveSource source_;
  LiveKeys live_{parts_.backend, progress_};
  storage::SortedRows absent_{parts_.scratch.files, parts_.scratch.path, kCreationSort};  // create_revision:8 key
  std::vector<bool> is_created_;                                                          // for each row
  KeySample too_large_;
};

absl::Status UndoJob::Run() {
  REGENT_RETURN_IF_ERROR(RefuseTerminating());
  REGENT_RETURN_IF_ERROR(MakePlan());
  if (absent_.count() == 0) progress_.Print("\nThere is nothing to create.\n");
  if (absent_.count() == 0 || !order_.writes) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(RefuseTerminating());
  REGENT_RETURN_IF_ERROR(Write());
  REGENT_RETURN_IF_ERROR(Observe());
  if (too_large_.count() == 0) return absl::OkStatus();
  return absl::InvalidArgumentError("too large to write: " + KeyCountText(too_large_.count()) +
                                    ". Raise this member's --max-request-bytes");
}

absl::Status UndoJob::RefuseTerminating() {
  REGENT_RETURN_IF_ERROR(live_.CatchUp());
  if (!scope_.is_namespace) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const bool is_terminating, live_.IsTerminating(scope_.name));
  if (!is_terminating) return absl::OkStatus();
  return absl::FailedPreconditionError(scope_.Text() +
                                       " is still terminating, so Kubernetes would delete its objects again. Wait "
                                       "until it is gone: kubectl wait --for=delete namespace/" +
                                       scope_.name);
}

// Returns the newest restorable mark.
absl::StatusOr<storage::Mark> UndoJob::ArchiveLatestChanges() {
  progress_.Show("Waiting for the latest changes to reach the archive");
  const api::MonotonicTime begun = SteadyNow();
  std::optional<uint64_t> awaited;
  while (true) {
    const std::shared_ptr<const ArchiveStatus> status = parts_.archive.status();
    if (status == nullptr || status->timeline != timeline_) {
      return absl::AbortedError("the archive has stopped or has begun a new timeline. See regent status");
    }
    const storage::Mark& restorable = status->progress.restorable;
    if (IsTargetArchived(order_, restorable) || restorable.number >= awaited.value_or(UINT64_MAX)) return restorable;
    if (!status->progress.error.empty() && SteadyNow() - begun > kUploadErrorPatience) {
      return absl::UnavailableError("the latest changes do not reach the archive: " + status->progress.error +
                                    ". Repair that, or name a target up to " + storage::MarkText(restorable));
    }
    if (!awaited.has_value()) {
      const auto mark = [this](auto done) { parts_.archive.MarkNow(std::move(done)); };
      REGENT_ASSIGN_OR_RETURN(awaited, progress_.Await<absl::StatusOr<uint64_t>>(mark));
    }
    REGENT_RETURN_IF_ERROR(progress_.Pause(kUploadPollInterval));
  }
}

// Leaves out the marks of clones, and those that are still being uploaded.
absl::StatusOr<storage::Catalog> UndoJob::ListOwnHistory(const storage::Mark& newest) {
  progress_.Show("Listing the archive");
  REGENT_ASSIGN_OR_RETURN(std::vector<storage::Series> listed,
                          storage::ListSeries(source_.bucket, storage::ToHex(timeline_) + "/"));
  std::erase_if(listed, [&](const storage::Series& series) { return series.id.mark.number > newest.number; });
  REGENT_ASSIGN_OR_RETURN(storage::Catalog catalog, storage::MakeCatalog(listed, source_.key.Fingerprint()));
  std::erase_if(catalog.histories,
                [&](const storage::ArchiveHistory& history) { return history.marks.back().mark() != newest; });
  if (!catalog.histories.empty()) return catalog;
  return absl::DataLossError("this member does not find " + storage::MarkText(newest) +
                             " in the archive. Run regent archive verify");
}

absl::StatusOr<storage::RestorePlan> UndoJob::ChooseTarget() {
  REGENT_ASSIGN_OR_RETURN(const storage::Mark newest, ArchiveLatestChanges());
  if (order_.revision.value_or(0) > newest.revision || (newest.time != 0 && order_.time.value_or(0) > newest.time)) {
    return absl::OutOfRangeError("the target is after the last change, which is " + storage::MarkText(newest) +
                                 ". Name a moment before the deletion");
  }
  REGENT_ASSIGN_OR_RETURN(const storage::Catalog catalog, ListOwnHistory(newest));
  storage::RestoreTarget target{.revision = order_.revision, .time = order_.time};
  if (!target.revision.has_value() && !target.time.has_value()) {
    REGENT_RETURN_IF_ERROR(PlanRestore(source_, catalog, {}).status());  // names a missing object
    const auto show = [this](const storage::Mark& mark) {
      progress_.Show("Searching for the deletion before " + storage::MarkText(mark));
    };
    REGENT_ASSIGN_OR_RETURN(const int64_t deletion, FindDeletion(source_, catalog.histories[0], scope_, {}, show));
    const std::string what = scope_.is_namespace ? "of the namespace began" : "under the prefix was";
    progress_.Print("The last deletion " + what + " at revision " + std::to_string(deletion) +
                    ". For an earlier target, use --time.\n");
    target.revision = deletion - 1;
  }
  absl::StatusOr<storage::RestorePlan> plan = PlanRestore(source_, catalog, target);
  if (!absl::IsOutOfRange(plan.status())) return plan;
  return absl::OutOfRangeError(std::string(plan.status().message()) +
                               ". Undo reads only the current timeline; regent archive list shows all");
}

absl::Status UndoJob::MakePlan() {
  REGENT_ASSIGN_OR_RETURN(const storage::RestorePlan target, ChooseTarget());
  REGENT_ASSIGN_OR_RETURN(const int64_t time, TimeOfTarget(source_, target));
  const std::string moment = storage::MarkText({.revision = target.revision, .time = time});
  storage::ArchiveSource source = source_;
  source.progress = [this, total = target.DownloadBytes(), read = uint64_t{0}](uint64_t bytes) mutable {
    read += bytes;
    progress_.Show("Reading the archive: " + std::to_string(100 * read / (std::max(total, read) + 1)) + "%");
    return progress_.Check();
  };
  UndoPlan plan(scope_);
  const storage::ReplayOptions options{.range = {std::string(scope_.Prefix()), api::PrefixEnd(scope_.Prefix())}};
  const auto add = [&](const storage::ArchivedChange& change) { return AddToPlan(change, plan); };
  REGENT_ASSIGN_OR_RETURN(const storage::ReplayedState state,
                          ReplayArchive(source, target, parts_.scratch, options, add));
  REGENT_RETURN_IF_ERROR(absent_.Finish());
  if (plan.empty()) {
    return absl::NotFoundError(scope_.Text() + " had no keys at " + moment + ". Check the name and the target");
  }
  for (const auto* warnings : {&target.warnings, &state.warnings}) {
    for (const std::string& warning : *warnings) progress_.Print("Warning: " + warning + "\n");
  }
  if (absent_.count() > 0) progress_.SetRevision(target.revision);
  progress_.Print("Plan for " + scope_.Text() + " as of " + moment + ":\n\n" + plan.Text());
  return absl::OkStatus();
}

absl::Status UndoJob::AddToPlan(const storage::ArchivedChange& change, UndoPlan& plan) {
  if (!scope_.Contains(change.key)) return absl::OkStatus();
  if (const auto clue = ClueOf(scope_, change); clue.has_value() && clue->phase == NamespacePhase::kTerminating) {
    return absl::FailedPreconditionError(scope_.Text() + " was already terminating at revision " +
                                         std::to_string(clue->revision) + ". Name an earlier target, or none");
  }
  REGENT_ASSIGN_OR_RETURN(const bool exists, live_.Exists(change.key));
  if (exists || change.kv.lease.value != 0) {
    plan.Add(change.key, exists ? UndoPlan::Fate::kExists : UndoPlan::Fate::kLeased);
    return absl::OkStatus();
  }
  plan.Add(change.key, UndoPlan::Fate::kCreate);
  std::string row;
  storage::AppendBigEndian64(row, static_cast<uint64_t>(change.kv.create_revision.value));
  return absent_.Add(row.append(change.key), change.kv.value);
}

absl::Status UndoJob::Write() {
  KeySample appeared;
  uint64_t count = 0;
  const auto create = [&](uint64_t, std::string_view key, std::string_view value) {
    const absl::StatusOr<bool> created = live_.Create(key, value);
    is_created_.push_back(created.value_or(false));
    if (created.status() == api::ErrRequestTooLarge()) {
      too_large_.Add(key);
    } else if (!created.ok()) {
      return WhyNotCreated(key, created.status());
    } else if (*created) {
      ++count;
    } else {
      appeared.Add(key);
    }
    return absl::OkStatus();
  };
  absl::Status written = VisitAbsent("Writing", Values::kWhole, create);
  LOG(INFO) << "created keys from the archive" << Field("scope", scope_.Text()) << Field("keys", count);
  progress_.Print(appeared.Text("Created by a client in the meantime, and left unchanged") +
                  too_large_.Text("Too large to write") + "\nCreated " + std::to_string(count) + " of " +
                  KeyCountText(absent_.count()) + ".\n");
  return written;
}

absl::Status UndoJob::Observe() {
  if (std::find(is_created_.begin(), is_created_.end(), true) == is_created_.end()) return absl::OkStatus();
  progress_.Print("Checking in " + std::to_string(kObservedSeconds) + " s that the keys stay. Ctrl-C skips this.\n");
  for (int left = kObservedSeconds; left > 0; --left) {
    progress_.Show(std::to_string(left) + " s left");
    if (!progress_.Pause(std::chrono::seconds(1)).ok()) {
      progress_.Print("Skipped the check.\n");
      return absl::OkStatus();
    }
  }
  REGENT_RETURN_IF_ERROR(live_.CatchUp());
  KeySample vanished;
  const auto check = [&](uint64_t index, std::string_view key, std::string_view) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const bool exists, live_.Exists(key));
    if (is_created_[index] && !exists) vanished.Add(key);
    return absl::OkStatus();
  };
  REGENT_RETURN_IF_ERROR(VisitAbsent("Checking", Values::kSizesOnly, check));
  const std::string after = "After " + std::to_string(kObservedSeconds) + " s, ";
  progress_.Print(vanished.count() == 0 ? after + "all created keys still exist.\n"
                                        : vanished.Text(after + "deleted again by a client or a controller"));
  return absl::OkStatus();
}

absl::Status UndoJob::VisitAbsent(const std::string& activity, Values values, VisitKey visit) {
  const std::unique_ptr<storage::RowCursor> cursor = absent_.Read(values);
  for (uint64_t index = 0;; ++index) {
    REGENT_ASSIGN_OR_RETURN(const bool has_row, cursor->Next());
    if (!has_row) return absl::OkStatus();
    progress_.Show(activity + ": " + std::to_string(index) + " of " + KeyCountText(absent_.count()));
    REGENT_RETURN_IF_ERROR(visit(index, cursor->key().substr(sizeof(uint64_t)), cursor->value()));
  }
}

}  // namespace

absl::Status RunUndoJob(const UndoParts& parts, const UndoOrder& order, UndoProgress& progress) {
  REGENT_RETURN_IF_ERROR(LiveKeys(parts.backend, progress).CatchUp());  // a new member may not know the archive yet
  const std::optional<ArchiveControl::Access> access = parts.archive.access();
  if (!access.has_value()) {
    return absl::FailedPreconditionError(
        "the cluster has no archive. Undo can only bring back keys that were deleted after regent archive start");
  }
  const std::shared_ptr<storage::Bucket> bucket = WithRetries(OpenBucket(access->bucket));
  progress.SetBucket(bucket);
  return UndoJob(parts, order, *access, *bucket, progress).Run();
}

}  // namespace regent::server
