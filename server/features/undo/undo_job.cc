#include "server/features/undo/undo_job.h"

#include <algorithm>
#include <vector>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/kubernetes/kubernetes_keys.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/printable.h"
#include "server/features/undo/controller_restart.h"
#include "server/features/undo/deletion_rules.h"
#include "server/features/undo/deletion_search.h"
#include "server/features/undo/endangered_volumes.h"
#include "server/features/undo/live_keys.h"
#include "server/features/undo/undo_writer.h"
#include "storage/disk/hex.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kUploadPollInterval{50};
constexpr std::chrono::seconds kUploadErrorTimeout{15};  // an error in the status may be outdated

// A new controller manager takes the Lease when that of its predecessor has expired, by default after 15 s.
constexpr std::chrono::seconds kNewHolderTimeout{30};

// Of --max-request-bytes, this much is left for the parts of a log entry besides the keys.
constexpr size_t kEntryOverheadBytes = 1024;

// Changes after the last restore point cannot matter for an earlier target.
bool IsTargetArchived(const UndoOrder& order, const storage::RestorePoint& restorable) {
  return order.revision.value_or(INT64_MAX) <= restorable.revision || order.time.value_or(INT64_MAX) < restorable.time;
}

// Within a log, this is the second in which the next change was made.
absl::StatusOr<int64_t> TimeOfTarget(const storage::ArchiveSource& source, const storage::RestorePlan& target) {
  if (target.time != 0 || target.reaches_last_restore_point) return target.time;
  REGENT_ASSIGN_OR_RETURN(storage::SeriesEnd end, ReadSeriesEnd(source, target.restore_points.back().log));
  std::erase_if(end.notes, [](const storage::TimeNote& note) { return note.second == 0; });
  const auto later = std::ranges::upper_bound(end.notes, target.revision, {}, &storage::TimeNote::revision);
  return later == end.notes.end() ? target.restore_points.back().restore_point().time : later->second - 1;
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
  absl::Status RefuseTerminating();
  absl::StatusOr<storage::RestorePoint> ArchiveLatestChanges(const UndoOrder& order);
  absl::StatusOr<storage::Catalog> ListOwnHistory(const storage::RestorePoint& newest);
  absl::StatusOr<storage::RestorePlan> ChooseTarget();
  // Returns the target as a text.
  absl::StatusOr<std::string> ReadKeys(const storage::RestorePlan& target,
                                       absl::FunctionRef<absl::Status(const UndoKey&)> visit);
  absl::Status MakePlan(const storage::RestorePlan& target, UndoRules& rules, UndoWriter& writer);
  absl::Status DemandStop();
  absl::Status DemandRestart(const UndoRules& rules);
  absl::StatusOr<std::optional<std::string>> ReadHolder();
  absl::StatusOr<ControllerRestart> FindRestart(const UndoRules& rules, const std::string& holder);
  absl::Status AwaitNewHolder(const std::string& former);
  absl::Status OfferEarlierTarget(const storage::RestorePlan& target);
  absl::Status TakeBack(const storage::RestorePlan& target);
  absl::Status Delete(SortedKeys& keys);

  const UndoParts& parts_;
  const UndoOrder& order_;
  const UndoScope& scope_ = order_.scope;
  const size_t transaction_bytes_max_ = std::max(parts_.request_bytes_max, kEntryOverheadBytes) - kEntryOverheadBytes;
  const uint64_t timeline_;
  UndoProgress& progress_;
  const storage::ArchiveSource source_;
  LiveKeys live_{parts_.backend, progress_};
};

absl::Status UndoJob::Run() {
  if (!order_.takes_back()) REGENT_RETURN_IF_ERROR(RefuseTerminating());
  REGENT_ASSIGN_OR_RETURN(const storage::RestorePlan target, ChooseTarget());
  if (order_.takes_back()) return TakeBack(target);
  UndoWriter writer(parts_.scratch, transaction_bytes_max_, live_, progress_);
  const int64_t first = order_.resumed.first != 0 ? order_.resumed.first : live_.revision() + 1;
  {
    UndoRules rules(live_, order_.is_forced, order_.resumed);
    REGENT_RETURN_IF_ERROR(MakePlan(target, rules, writer));
    // The command offers to take back a plan that is set, so a refusal must come first.
    const bool demands_stop = rules.NeedsStoppedControllers();
    const bool may_refuse = demands_stop || (rules.ReturnsUids() && !order_.skips_restart_check);
    if (writer.count() > 0 && !may_refuse) progress_.SetPlanned(target.revision, {first});
    REGENT_RETURN_IF_ERROR(OfferEarlierTarget(target));
    if (may_refuse) {
      REGENT_RETURN_IF_ERROR(demands_stop ? DemandStop() : DemandRestart(rules));
      progress_.SetPlanned(target.revision, {first});
    }
  }
  if (writer.count() == 0) progress_.Print("\nThere is nothing to create.\n");
  if (writer.count() == 0 || !order_.writes) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(RefuseTerminating());
  REGENT_RETURN_IF_ERROR(writer.Create());
  progress_.SetPlanned(target.revision, {first, std::max(first, live_.revision())});
  return writer.Check();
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

// Waits until the archive has the target of `order`, or else the latest changes. Returns ArchiveProgress::restorable.
absl::StatusOr<storage::RestorePoint> UndoJob::ArchiveLatestChanges(const UndoOrder& order) {
  progress_.Show("Waiting for the latest changes to reach the archive");
  const api::MonotonicTime begun = progress_.Now();
  std::optional<uint64_t> awaited;
  while (true) {
    const std::shared_ptr<const ArchiveStatus> status = parts_.archive.status();
    if (status == nullptr || status->timeline != timeline_) {
      return absl::AbortedError("the archive has stopped or has begun a new timeline. See regent status");
    }
    const storage::RestorePoint& restorable = status->progress.restorable;
    if (IsTargetArchived(order, restorable) || restorable.number >= awaited.value_or(UINT64_MAX)) return restorable;
    if (!status->progress.error.empty() && progress_.Now() - begun > kUploadErrorTimeout) {
      return absl::UnavailableError("the latest changes do not reach the archive: " + status->progress.error +
                                    ". Repair that, or name a target up to " + storage::RestorePointText(restorable));
    }
    if (!awaited.has_value()) {
      const auto restore_point = [this](auto done) { parts_.archive.MakeRestorePoint(std::move(done)); };
      REGENT_ASSIGN_OR_RETURN(awaited, progress_.Await<absl::StatusOr<uint64_t>>(restore_point));
    }
    REGENT_RETURN_IF_ERROR(progress_.Pause(kUploadPollInterval));
  }
}

// Leaves out the restore points of clones, and those that are still being uploaded.
absl::StatusOr<storage::Catalog> UndoJob::ListOwnHistory(const storage::RestorePoint& newest) {
  progress_.Show("Listing the archive");
  REGENT_ASSIGN_OR_RETURN(std::vector<storage::Series> listed,
                          storage::ListSeries(source_.bucket, storage::ToHex(timeline_) + "/"));
  std::erase_if(listed, [&](const storage::Series& series) { return series.id.restore_point.number > newest.number; });
  REGENT_ASSIGN_OR_RETURN(storage::Catalog catalog, storage::MakeCatalog(listed, source_.key.Fingerprint()));
  std::erase_if(catalog.histories, [&](const storage::ArchiveHistory& history) {
    return history.restore_points.back().restore_point() != newest;
  });
  if (!catalog.histories.empty()) return catalog;
  return absl::DataLossError("this member does not find " + storage::RestorePointText(newest) +
                             " in the archive. Run regent archive verify");
}

absl::StatusOr<storage::RestorePlan> UndoJob::ChooseTarget() {
  REGENT_ASSIGN_OR_RETURN(const storage::RestorePoint newest, ArchiveLatestChanges(order_));
  if (order_.revision.value_or(0) > newest.revision || (newest.time != 0 && order_.time.value_or(0) > newest.time)) {
    return absl::OutOfRangeError("the target is after the last change, which is " + storage::RestorePointText(newest) +
                                 ". Name a moment before the deletion");
  }
  REGENT_ASSIGN_OR_RETURN(const storage::Catalog catalog, ListOwnHistory(newest));
  storage::RestoreTarget target{.revision = order_.revision, .time = order_.time};
  if (!target.revision.has_value() && !target.time.has_value()) {
    REGENT_RETURN_IF_ERROR(PlanRestore(source_, catalog, {}).status());  // names a missing object
    const auto show = [this](const storage::RestorePoint& restore_point) {
      progress_.Show("Searching for the deletion before " + storage::RestorePointText(restore_point));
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

absl::StatusOr<std::string> UndoJob::ReadKeys(const storage::RestorePlan& target,
                                              absl::FunctionRef<absl::Status(const UndoKey&)> visit) {
  REGENT_ASSIGN_OR_RETURN(const int64_t time, TimeOfTarget(source_, target));
  std::string moment = storage::RestorePointText({.revision = target.revision, .time = time});
  storage::ArchiveSource source = source_;
  source.progress = [this, total = target.DownloadBytes(), read = uint64_t{0}](uint64_t bytes) mutable {
    read += bytes;
    progress_.Show("Reading the archive: " + std::to_string(100 * read / (std::max(total, read) + 1)) + "%");
    return progress_.Check();
  };
  const storage::ReplayOptions options{.range = {std::string(scope_.Prefix()), api::PrefixEnd(scope_.Prefix())}};
  const auto take = [&](const storage::ArchivedChange& change) {
    if (!scope_.Contains(change.key)) return absl::OkStatus();
    if (const auto clue = ClueOf(scope_, change); clue.has_value() && clue->phase == NamespacePhase::kTerminating) {
      return absl::FailedPreconditionError(scope_.Text() + " was already terminating at revision " +
                                           std::to_string(clue->revision) + ". Name an earlier target, or none");
    }
    return visit({std::string(change.key), std::string(change.kv.value), change.kv.create_revision.value,
                  change.kv.version, change.kv.lease.value != 0});
  };
  REGENT_ASSIGN_OR_RETURN(const storage::ReplayedState state,
                          ReplayArchive(source, target, parts_.scratch, options, take));
  for (const auto* warnings : {&target.warnings, &state.warnings}) {
    for (const std::string& warning : *warnings) progress_.Print("Warning: " + warning + "\n");
  }
  return moment;
}

absl::Status UndoJob::MakePlan(const storage::RestorePlan& target, UndoRules& rules, UndoWriter& writer) {
  UndoPlan plan(scope_);
  SortedKeys candidates(parts_.scratch);
  const auto evaluate = [&](const UndoKey& key) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const UndoDecision decision, rules.Evaluate(key));
    if (decision.fate == UndoFate::kCreate) return candidates.Add("", key);
    plan.Add(key.key, decision);
    return absl::OkStatus();
  };
  REGENT_ASSIGN_OR_RETURN(const std::string moment, ReadKeys(target, evaluate));
  rules.Finish(transaction_bytes_max_);
  REGENT_RETURN_IF_ERROR(candidates.Finish());
  const auto conclude = [&](std::string_view, const UndoKey& key) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const UndoDecision decision, rules.Conclude(key));
    plan.Add(key.key, decision);
    return decision.fate == UndoFate::kCreate ? writer.Add(key, decision) : absl::OkStatus();
  };
  REGENT_RETURN_IF_ERROR(candidates.Visit("Planning", progress_, conclude));
  if (plan.empty())
    return absl::NotFoundError(scope_.Text() + " had no keys at " + moment + ". Check the name and the target");
  progress_.Print("Plan for " + scope_.Text() + " as of " + moment + ":\n\n" + plan.Text());
  return absl::OkStatus();
}

// A running controller manager renews its Lease every few seconds, which shows even if the Lease is encrypted. A stop
// also serves as the restart.
absl::Status UndoJob::DemandStop() {
  progress_.Print(std::string(kStopText));
  if (!order_.writes) return absl::OkStatus();
  REGENT_RETURN_IF_ERROR(live_.CatchUp());
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> before, live_.Find(kControllerLeaseKey));
  if (!before.has_value() && order_.is_forced) return absl::OkStatus();
  if (!before.has_value()) {
    return absl::FailedPreconditionError(
        "kube-controller-manager has no Lease, so Regent cannot check whether it is stopped, and nothing was written. "
        "Stop it, and add --force");
  }
  progress_.Print("Checking for " + std::to_string(kNewHolderTimeout.count()) + " s that none is active.\n");
  for (const api::MonotonicTime end = progress_.Now() + kNewHolderTimeout; progress_.Now() < end;) {
    REGENT_RETURN_IF_ERROR(progress_.Pause(std::chrono::seconds(1)));
    REGENT_RETURN_IF_ERROR(live_.CatchUp());
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> lease, live_.Find(kControllerLeaseKey));
    if (!lease.has_value() || lease->value == before->value) continue;
    return absl::FailedPreconditionError(
        "a kube-controller-manager still renews its Lease, so nothing was written. Stop it on every node, and repeat "
        "the command");
  }
  return absl::OkStatus();
}

absl::Status UndoJob::DemandRestart(const UndoRules& rules) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> holder, ReadHolder());
  absl::StatusOr<ControllerRestart> found = ControllerRestart::kUnknown;
  if (holder.has_value()) found = holder->empty() ? ControllerRestart::kDone : FindRestart(rules, *holder);
  REGENT_RETURN_IF_ERROR(progress_.Check());
  if (!found.ok()) progress_.Print("\nWarning: " + std::string(found.status().message()) + "\n");
  const ControllerRestart restart = found.value_or(ControllerRestart::kUnknown);
  progress_.Print(RestartText(restart, holder.value_or("")));
  if (!order_.writes || restart == ControllerRestart::kDone) return absl::OkStatus();
  if (holder.has_value()) return AwaitNewHolder(*holder);
  return absl::FailedPreconditionError(
      "Regent cannot check whether kube-controller-manager has restarted since the deletion, so nothing was written. "
      "Restart it, and add --skip-restart-check");
}

absl::StatusOr<std::optional<std::string>> UndoJob::ReadHolder() {
  REGENT_RETURN_IF_ERROR(live_.CatchUp());
  REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> lease, live_.Find(kControllerLeaseKey));
  return lease.has_value() ? HolderOfLease(lease->value) : std::nullopt;
}

absl::StatusOr<ControllerRestart> UndoJob::FindRestart(const UndoRules& rules, const std::string& holder) {
  REGENT_ASSIGN_OR_RETURN(const storage::RestorePoint newest, ArchiveLatestChanges({}));
  REGENT_ASSIGN_OR_RETURN(const storage::Catalog catalog, ListOwnHistory(newest));
  progress_.Show("Searching for a restart of kube-controller-manager");
  return FindControllerRestart(source_, catalog.histories[0], holder,
                               [&rules](std::string_view key) { return rules.ReturnsUid(key); });
}

// The planned keys were absent when `former` was read, so any later holder will do.
absl::Status UndoJob::AwaitNewHolder(const std::string& former) {
  progress_.Print("Waiting up to " + std::to_string(kNewHolderTimeout.count()) +
                  " s for a new one to become active.\n");
  for (const api::MonotonicTime end = progress_.Now() + kNewHolderTimeout; progress_.Now() < end;) {
    REGENT_RETURN_IF_ERROR(progress_.Pause(std::chrono::seconds(1)));
    REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> holder, ReadHolder());
    if (holder.value_or(former) == former) continue;
    progress_.Print(RestartText(ControllerRestart::kDone, *holder));
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "kube-controller-manager " + QuoteKey(former) +
      " still has its Lease, so nothing was written. Restart it, and repeat the command. If it is stopped, or has "
      "started after the deletion, add --skip-restart-check");
}

absl::Status UndoJob::OfferEarlierTarget(const storage::RestorePlan& target) {
  progress_.Show("Searching for deletions shortly before the target");
  REGENT_ASSIGN_OR_RETURN(const EarlierRemovals removed, FindEarlierRemovals(source_, target, scope_));
  KeySample last, earlier;
  for (const auto& [key, revision] : removed.revisions) {
    removed.begun != 0 && revision >= removed.begun ? last.Add(key)
                                                    : earlier.Add(key, "--revision " + std::to_string(revision - 1));
  }
  progress_.Print(last.Text("Deleted shortly before the target. For the moment before that, use --revision " +
                            std::to_string(removed.begun - 1)) +
                  earlier.Text("Deleted earlier in that quarter of an hour, with the targets that have them"));
  return absl::OkStatus();
}

// Later keys go first, so the order is the reverse of the undo's.
absl::Status UndoJob::TakeBack(const storage::RestorePlan& target) {
  SortedKeys created(parts_.scratch);
  KeySample deleted, kept, frames;
  REGENT_ASSIGN_OR_RETURN(const EndangeredVolumes volumes, EndangeredVolumes::Find(live_));
  const auto evaluate = [&](const UndoKey& key) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, live_.Find(key.key));
    if (!present.has_value() || !order_.taken_back.Contains(present->create_revision)) return absl::OkStatus();
    if (!IsSameObject(key, *present) || (IsFrame(key.key) && !order_.is_forced)) {
      (IsSameObject(key, *present) ? frames : kept).Add(key.key);
      return absl::OkStatus();
    }
    if (const std::string volume = volumes.DependingOn(*present); !volume.empty() && !order_.is_forced) {
      return absl::FailedPreconditionError(
          "without " + QuoteKey(key.key) + ", Kubernetes may delete the data of " + QuoteKey(volume) +
          ". Give that the policy Retain, or take back fewer keys with --prefix. --force accepts the risk");
    }
    deleted.Add(key.key);
    std::string order;
    storage::AppendBigEndian64(order, ~static_cast<uint64_t>(present->create_revision));
    return created.Add(order, {.key = key.key, .create_revision = present->create_revision});
  };
  REGENT_ASSIGN_OR_RETURN(const std::string moment, ReadKeys(target, evaluate));
  progress_.Print("Plan for taking back the undo of " + scope_.Text() + " as of " + moment + ":\n" +
                  deleted.Text("To delete") + kept.Text("Changed or made again by a client, and left as they are") +
                  frames.Text("Left, because other objects may need them. Delete them with kubectl, or add --force") +
                  (created.count() == 0 ? "\nThere is nothing to take back.\n" : ""));
  if (created.count() > 0) progress_.SetPlanned(target.revision, {});
  if (created.count() == 0 || !order_.writes) return absl::OkStatus();
  return Delete(created);
}

// A key that is gone already counts as deleted.
absl::Status UndoJob::Delete(SortedKeys& keys) {
  REGENT_RETURN_IF_ERROR(keys.Finish());
  KeySample replaced;
  REGENT_RETURN_IF_ERROR(keys.Visit("Deleting", progress_, [&](std::string_view, const UndoKey& key) -> absl::Status {
    REGENT_ASSIGN_OR_RETURN(const int64_t revision, live_.Delete(key));
    if (revision != 0) return absl::OkStatus();
    REGENT_ASSIGN_OR_RETURN(const std::optional<UndoKey> present, live_.Find(key.key));
    if (present.has_value()) replaced.Add(key.key);
    return absl::OkStatus();
  }));
  const uint64_t count = keys.count() - replaced.count();
  LOG(INFO) << "took back an undo" << Field("scope", scope_.Text()) << Field("keys", count);
  progress_.Print("\nDeleted " + std::to_string(count) + " of " + KeyCountText(keys.count()) + ".\n" +
                  replaced.Text("Made again by a client meanwhile, and left"));
  if (replaced.count() == 0) return absl::OkStatus();
  return absl::AbortedError("the result differs from the plan in " + KeyCountText(replaced.count()) +
                            ", as listed above. Stop what makes them, and delete them yourself");
}

}  // namespace

absl::Status RunUndoJob(const UndoParts& parts, const UndoOrder& order, UndoProgress& progress) {
  REGENT_RETURN_IF_ERROR(LiveKeys(parts.backend, progress).CatchUp());  // a new member may not know the archive yet
  const std::optional<ArchiveControl::Access> access = parts.archive.access();
  if (!access.has_value()) {
    return absl::FailedPreconditionError(
        "the cluster has no archive. Undo can only bring back keys that were deleted after regent archive start");
  }
  const std::shared_ptr<storage::Bucket> bucket = parts.open_bucket(access->bucket);
  progress.SetBucket(bucket);
  return UndoJob(parts, order, *access, *bucket, progress).Run();
}

}  // namespace regent::server
