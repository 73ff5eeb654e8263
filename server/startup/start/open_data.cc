#include "server/startup/start/open_data.h"

#include <utility>

#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "server/base/config/identity.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/json_log.h"
#include "server/core/membership/bootstrap.h"
#include "server/startup/restore/stranded_store.h"

namespace regent::server {
namespace {

void LogFindings(const storage::RecoveredLog& recovered) {
  for (const std::string& note : recovered.notes) LOG(WARNING) << note;
  if (recovered.torn_bytes > 0) {
    LOG(WARNING) << "discarded a torn tail of the log" << Field("where", recovered.torn_where)
                 << Field("bytes", recovered.torn_bytes);
  }
}

storage::LogOptions MakeLogOptions(storage::LogOptions options, NodeStorage& opened, uint64_t seed, Metrics& metrics) {
  options.seed = seed;
  options.now = SteadyNow;
  options.on_write = [&metrics](std::chrono::steady_clock::duration took) {
    metrics.disk_wal_write_duration_seconds.Observe(took);
  };
  options.on_sync = [&metrics](std::chrono::steady_clock::duration took, size_t bytes) {
    metrics.disk_wal_fsync_duration_seconds.Observe(std::chrono::duration<double>(took).count());
    metrics.disk_wal_write_bytes_total.Add(static_cast<double>(bytes));
  };
  options.make_room = [&opened] { return opened.reserve->GiveUp(); };
  return options;
}

std::string Describe(const std::vector<api::Member>& members) {
  std::string text;
  for (const api::Member& member : members) {
    for (const std::string& url : member.peer_urls) {
      text += (text.empty() ? "" : ",") + (member.name.empty() ? Hexadecimal(member.id) : member.name) + "=" + url;
    }
  }
  return text;
}

}  // namespace

absl::Status OpenLog(const StorageParts& parts, uint64_t seed, Metrics& metrics, NodeStorage& opened) {
  storage::Files& files = *opened.files;
  storage::DataFolder& folder = *opened.folder;
  REGENT_RETURN_IF_ERROR(folder.Claim(opened.facts));
  REGENT_ASSIGN_OR_RETURN(const std::string unprotected, storage::KeepEtcdOut(files, folder.places()));
  LOG_IF(WARNING, !unprotected.empty())
      << "the data directory is not fully protected: an etcd that is started in it may delete the log"
      << Field("data-dir", folder.places().data) << Field("error", unprotected);
  opened.reserve = std::make_unique<storage::ReserveFile>(files, folder.reserve_path(), parts.reserve);
  if (absl::Status held = opened.reserve->Hold(); !held.ok()) {
    if (absl::IsAborted(held)) return held;
    LOG(WARNING) << (absl::IsResourceExhausted(held) ? "the disk has too little space for the reserve file"
                                                     : "cannot create the reserve file")
                 << Field("error", std::string(held.message()));
    if (absl::IsResourceExhausted(held)) REGENT_RETURN_IF_ERROR(opened.reserve->GiveUpForStart());
  }
  storage::LogOptions log_options = MakeLogOptions(parts.log, opened, seed, metrics);
  REGENT_ASSIGN_OR_RETURN(opened.log, storage::LogStore::Open(files, folder.wal_path(), opened.facts.identity,
                                                              std::move(log_options), &opened.recovered));
  // The identity comes first, so that an old release names the format instead of missing the log.
  absl::Status converted = folder.RaiseFormat();
  if (converted.ok()) converted = opened.log->RenameSegments();
  if (!absl::IsResourceExhausted(converted))
    REGENT_RETURN_IF_ERROR(converted);  // otherwise, the next start tries again
  if (parts.wrap_log) opened.log = parts.wrap_log(std::move(opened.log));
  LogFindings(opened.recovered);
  opened.snapshots = std::make_unique<FolderSnapshots>(files, folder, parts.open_engine, parts.check_store);
  return absl::OkStatus();
}

absl::Status OpenData(const StorageParts& parts, const std::vector<api::Member>& first_members, uint64_t seed,
                      Metrics& metrics, NodeStorage& opened) {
  storage::DataFolder& folder = *opened.folder;
  REGENT_RETURN_IF_ERROR(OpenLog(parts, seed, metrics, opened));
  if (!first_members.empty()) {
    REGENT_RETURN_IF_ERROR(WriteBootstrapEntry(*opened.log, first_members, &opened.recovered));
  }
  REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine,
                          parts.open_engine(folder.store_path(), folder.store_generation()));
  opened.snapshots->SetCurrent(engine);
  REGENT_ASSIGN_OR_RETURN(opened.state_machine, storage::StateMachine::Open(std::move(engine), parts.state_machine));
  if (!folder.complete()) {
    REGENT_RETURN_IF_ERROR(folder.Complete());
    return storage::KeepEtcdOut(*opened.files, folder.places()).status();
  }
  REGENT_ASSIGN_OR_RETURN(
      std::shared_ptr<storage::Engine> installed,
      opened.snapshots->FinishInstall(opened.recovered.base_index, opened.state_machine->applied()));
  if (installed != nullptr) opened.state_machine->Replace(std::move(installed));
  REGENT_RETURN_IF_ERROR(
      CheckLogFitsStore({opened.state_machine->applied_term(), opened.state_machine->applied()}, opened.recovered));
  return opened.snapshots->Clean();
}

absl::Status WarnOfIgnoredCluster(const Settings& settings, NodeStorage& opened) {
  if (settings.initial_cluster == Settings().initial_cluster) return absl::OkStatus();
  const absl::StatusOr<std::vector<BootstrapMember>> named = ParseInitialCluster(settings.initial_cluster);
  if (!named.ok()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::vector<api::Member> members,
                          StoredMembers(*opened.log, *opened.state_machine, opened.recovered));
  std::vector<StoredMember> stored;
  stored.reserve(members.size());
  for (const api::Member& member : members) stored.push_back({.id = member.id, .peer_urls = member.peer_urls});
  if (stored.empty() ||
      CanHaveBecome(*named, settings.initial_cluster_token, stored, opened.state_machine->RemovedMembers())) {
    return absl::OkStatus();
  }
  LOG(WARNING) << "--initial-cluster is ignored: the data directory belongs to a cluster with other members. To change "
                  "them use etcdctl member add, remove and update; to begin a new cluster use an empty data directory"
               << Field("initial-cluster", settings.initial_cluster) << Field("members", Describe(members))
               << Field("data-dir", DataDirectory(settings));
  return absl::OkStatus();
}

}  // namespace regent::server
