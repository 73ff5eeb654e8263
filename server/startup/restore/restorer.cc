#include "server/startup/restore/restorer.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_join.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/version.h"
#include "server/base/kubernetes/kubernetes_prefix.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/printable.h"
#include "server/startup/restore/new_node.h"
#include "storage/disk/posix_files.h"
#include "storage/state/detached_store.h"

namespace regent::server {
namespace {

// Right after its start, a leader does not know the bucket's time, so the last restore points may have none.
int64_t NewestKnownTime(const storage::Catalog& catalog) {
  std::pair<int64_t, int64_t> newest;  // a revision and its time
  for (const storage::ArchiveHistory& history : catalog.histories) {
    for (const storage::ArchivedRestorePoint& archived : history.restore_points) {
      const storage::RestorePoint& point = archived.restore_point();
      if (point.time != 0) newest = std::max(newest, {point.revision, point.time});
    }
  }
  return newest.second;
}

}  // namespace

absl::StatusOr<std::optional<SiteFile>> ReadSiteFileOf(const RestoreArguments& arguments) {
  absl::StatusOr<SiteFile> site = ReadSiteFile(arguments.source, arguments.place);
  if (site.ok()) return *std::move(site);
  if (IsSiteFile(arguments.source)) return site.status();
  std::error_code ignored;
  const bool is_pipe = arguments.source == "-" || std::filesystem::is_fifo(arguments.source, ignored);
  if (!is_pipe && arguments.target == storage::RestoreTarget() && arguments.place.empty()) return std::nullopt;
  return absl::InvalidArgumentError(
      (is_pipe ? "only a site file can come from a pipe: "
               : "--time, --revision, --timeline and the flags for a bucket need the site file of an archive: ") +
      std::string(site.status().message()));
}

absl::StatusOr<std::unique_ptr<Restorer>> Restorer::Open(const RestoreArguments& arguments,
                                                         const std::optional<SiteFile>& site, size_t members) {
  auto restorer = std::make_unique<Restorer>(arguments, members);
  if (!site.has_value()) return restorer;
  REGENT_ASSIGN_OR_RETURN(restorer->archive_, SiteArchive::Open(*site));
  storage::Bucket& bucket = *restorer->archive_->bucket;
  REGENT_ASSIGN_OR_RETURN(restorer->plan_,
                          storage::PlanRestore({bucket, site->key}, restorer->archive_->catalog, arguments.target));
  if (members > 1 && !arguments.target.revision.has_value() && !arguments.target.time.has_value()) {
    return absl::InvalidArgumentError(
        "all members must restore the same state, and the newest one may soon be another one. Name it on every member: "
        "--revision " +
        std::to_string(restorer->plan_.revision));
  }
  restorer->signals_ = std::make_unique<DeferredSignals>([&bucket] { bucket.Cancel(); });
  return restorer;
}

absl::StatusOr<ImportedStore> Restorer::Build(const ImportTarget& target) {
  storage::PosixFiles files;
  REGENT_RETURN_IF_ERROR(files.CreateFolder(target.scratch));
  FLAGS_minloglevel = google::GLOG_ERROR;  // RocksDB warns whenever it slows a writer, which is normal in an import
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, archive_.has_value() ? Download(target) : ImportFiles(target));
  REGENT_RETURN_IF_ERROR(RemoveTree(files, target.scratch));
  if (store.is_incomplete && !arguments_.allows_incomplete) {
    const std::string reasons = absl::StrJoin(store.warnings, "; ");
    return absl::FailedPreconditionError(reasons + (reasons.ends_with('.') ? "" : ".") +
                                         " If there is no better source, add --allow-incomplete");
  }
  const RevisionFacts facts{.highest = store.revision,
                            .time = store.time,
                            .is_archive = archive_.has_value(),
                            .holds_kubernetes = members_ > 1 && HoldsKubernetes(*store.engine),
                            .members = members_,
                            .now = UnixSeconds() + (archive_.has_value() ? archive_->clock_offset : 0)};
  storage::RestoredState state{.settings = RestoredSettings(store.former, arguments_.purpose),
                               .version = std::string(kRegentVersion)};
  REGENT_ASSIGN_OR_RETURN(state.revision, ChooseRestoredRevision(facts, arguments_.revisions));
  REGENT_ASSIGN_OR_RETURN(const int64_t revision, storage::DetachStore(*store.engine, state));
  if (revision != store.revision || archive_.has_value()) store.summary += " as revision " + std::to_string(revision);
  for (const std::string& warning : store.warnings)
    std::cerr << "regent restore: warning: " << Printable(warning) << "\n";
  return store;
}

absl::StatusOr<ImportedStore> Restorer::ImportFiles(const ImportTarget& target) const {
  const std::string& source = arguments_.source;
  storage::ReadOnlyPosixFiles files;
  absl::StatusOr<std::optional<storage::FoundBackup>> searched = storage::FindBackup(files, source);
  std::error_code ignored;
  if (absl::IsNotFound(searched.status()) && std::filesystem::is_directory(source, ignored)) searched = std::nullopt;
  REGENT_ASSIGN_OR_RETURN(const std::optional<storage::FoundBackup> found, std::move(searched));
  if (!found.has_value()) return ImportSource(arguments_, target);
  if (found->folders > 1) {
    return absl::InvalidArgumentError(
        source + " has backups of " + std::to_string(found->folders) +
        " servers, perhaps of different clusters. Name the backup to restore. The newest is " + found->path +
        ", and regent restore --list shows all");
  }
  if (found->path != source && members_ > 1) {
    return absl::InvalidArgumentError("all members must restore the same backup, and the newest one in " + source +
                                      " may soon be another one. Name it on every member: regent restore " +
                                      found->path);
  }
  return ImportBackup(*found, target);
}

absl::StatusOr<ImportedStore> Restorer::Download(const ImportTarget& target) const {
  const TerminalLine line;
  const storage::ArchiveSource shown = archive_->ShowingProgress(line, "restoring", plan_.DownloadBytes());
  const auto progress = [&](uint64_t bytes) {
    return signals_->has_arrived() ? absl::CancelledError("the restore was interrupted") : shown.progress(bytes);
  };
  REGENT_ASSIGN_OR_RETURN(ImportedStore store, ImportPlannedState({shown.bucket, shown.key, progress}, plan_, target));
  store.revision = archive_->catalog.highest.revision;
  store.time = NewestKnownTime(archive_->catalog);
  store.former.newest = ReadNewest(store.former);
  REGENT_RETURN_IF_ERROR(progress(0));
  return store;
}

// nullopt: the archive's end is damaged or ambiguous, or does not matter, because there is no cluster file.
std::optional<FormerCluster::Newest> Restorer::ReadNewest(const FormerCluster& former) const {
  if (arguments_.target == storage::RestoreTarget()) return FormerCluster::Newest{former.settings, former.timeline};
  if (!former.settings.contains(api::kClusterFileSetting)) return std::nullopt;
  const storage::ArchiveSource source{*archive_->bucket, archive_->site.key};
  const absl::StatusOr<storage::RestorePlan> plan = storage::PlanRestore(source, archive_->catalog, {});
  if (!plan.ok()) return std::nullopt;
  absl::StatusOr<storage::SettingMap> settings = storage::ReadLastSettings(source, *plan);
  if (!settings.ok()) return std::nullopt;
  return FormerCluster::Newest{*std::move(settings), plan->restore_points.back().log.id.timeline};
}

}  // namespace regent::server
