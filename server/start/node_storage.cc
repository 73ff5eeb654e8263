#include "server/start/node_storage.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "server/config/identity.h"
#include "server/config/validate.h"
#include "server/config/version.h"
#include "server/members/bootstrap.h"
#include "server/peer/fetch_members.h"
#include "server/peer/incarnations.h"
#include "server/peer/peer_urls.h"
#include "server/restore/restore.h"
#include "server/restore/take_over.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/runtime/random.h"
#include "server/start/forced_cluster.h"
#include "server/start/joining_node.h"
#include "server/start/returning.h"
#include "storage/disk/posix_files.h"
#include "storage/engine/rocks_engine.h"

namespace regent::server {
namespace {

constexpr std::chrono::milliseconds kAskForMembers{500};  // per member asked, when a new member starts
constexpr std::chrono::seconds kRecoverWithin{300};       // from `regent recover` to the start that carries it out
constexpr std::chrono::milliseconds kLockRetry{50};       // as in etcd
constexpr std::chrono::seconds kLockReport{5};

// A new or existing cluster, as the settings name it: the ids of this member, and the initial members.
struct Bootstrapped {
  storage::NodeFacts facts;
  std::vector<api::Member> members;  // sorted by id, so that every member writes the same entry
};

// Derives the ids of a new cluster.
Bootstrapped AssignIds(const Settings& settings, const std::vector<BootstrapMember>& named) {
  Bootstrapped bootstrapped{.facts = {.identity = {}, .name = settings.name},
                            .members = DeriveMembers(named, settings.initial_cluster_token)};
  for (const api::Member& member : bootstrapped.members) {
    if (member.name == settings.name) bootstrapped.facts.identity.node_id = member.id;
  }
  bootstrapped.facts.identity.cluster_id = DeriveClusterId(bootstrapped.members);
  return bootstrapped;
}

std::vector<PeerUrl> UrlsOfOthers(const Settings& settings, const std::vector<BootstrapMember>& named) {
  std::vector<PeerUrl> urls;
  for (const BootstrapMember& member : named) {
    if (member.name == settings.name) continue;
    for (PeerUrl& url : ParsePeerUrls(member.peer_urls)) urls.push_back(std::move(url));
  }
  return urls;
}

// A member that has lost its data directory must not return under its old id, because it has forgotten its votes.
// Members of versions without incarnations are recognised by the client URLs that they have published, as in etcd.
absl::Status RefuseSecondLife(const storage::NodeFacts& facts, const std::vector<api::Member>& existing) {
  for (const api::Member& member : existing) {
    if (member.id != facts.identity.node_id || member.incarnation == facts.incarnation) continue;
    if (member.incarnation == 0 && member.client_urls.empty()) continue;
    return absl::FailedPreconditionError(ForgotText(member.id));
  }
  return absl::OkStatus();
}

// As in etcd, the settings must name the members that the cluster has. They are compared by their peer URLs.
absl::StatusOr<Bootstrapped> JoinExisting(const Settings& settings, const std::vector<BootstrapMember>& named,
                                          const ClusterMembers& existing) {
  const auto unmatched = [](const std::string& why) {
    return absl::InvalidArgumentError("error validating peerURLs {ClusterID:" + Hexadecimal(0) + "}: " + why);
  };
  if (named.size() != existing.members.size()) {
    return unmatched("member count is unequal: --initial-cluster names " + std::to_string(named.size()) +
                     " members, and the cluster has " + std::to_string(existing.members.size()) +
                     "; add this member with \"etcdctl member add\", and name all members");
  }
  Bootstrapped bootstrapped{.facts = {.identity = {.cluster_id = existing.cluster_id}, .name = settings.name},
                            .members = existing.members};
  for (const BootstrapMember& member : named) {
    const std::vector<std::string> urls = Sorted(member.peer_urls);
    const auto found = std::find_if(existing.members.begin(), existing.members.end(),
                                    [&](const api::Member& other) { return Sorted(other.peer_urls) == urls; });
    if (found == existing.members.end()) return unmatched("unmatched member while checking PeerURLs");
    if (member.name == settings.name) bootstrapped.facts.identity.node_id = found->id;
  }
  return bootstrapped;
}

absl::StatusOr<Bootstrapped> BootstrapByJoining(const Settings& settings, uint64_t incarnation, const Pause& pause,
                                                const std::optional<ReturnRequest>& returning) {
  absl::StatusOr<JoinAnswer> joined =
      returning.has_value() ? JoinThrough(settings, returning->target, pause) : JoinWithToken(settings, pause);
  // The cluster lets a former member return once. If that was interrupted for too long, or the member that it asks is lost,
  // the node needs a token.
  if (!joined.ok() && !absl::IsCancelled(joined.status()) && returning.has_value() && !settings.join.empty()) {
    joined = JoinWithToken(settings, pause);
  }
  if (!joined.ok()) return joined.status();
  return Bootstrapped{.facts = {.identity = {.cluster_id = joined->cluster_id, .node_id = joined->member_id},
                                .name = settings.name,
                                .incarnation = incarnation},
                      .members = std::move(joined->members)};
}

// `incarnation`: of the new data directory.
absl::StatusOr<Bootstrapped> Bootstrap(const Settings& settings, uint64_t incarnation, const Pause& pause,
                                       const std::optional<ReturnRequest>& returning) {
  if (returning.has_value() || !settings.join.empty()) {
    return BootstrapByJoining(settings, incarnation, pause, returning);
  }
  REGENT_RETURN_IF_ERROR(ValidateBootstrap(settings));
  REGENT_ASSIGN_OR_RETURN(const std::vector<BootstrapMember> named, ParseInitialCluster(InitialCluster(settings)));
  const std::vector<PeerUrl> others = UrlsOfOthers(settings, named);
  if (settings.initial_cluster_state == "existing") {
    if (settings.self_healing && others.empty()) {
      return absl::FailedPreconditionError(
          "the data of this node is gone. It does not begin a new cluster by itself: add it to its cluster again with "
          "regent join, or begin a new cluster with regent init");
    }
    const absl::StatusOr<ClusterMembers> existing = FetchMembers(others, PeerTls(settings), kAskForMembers);
    if (!existing.ok()) {
      return absl::UnavailableError("cannot fetch cluster info from peer urls: " +
                                    std::string(existing.status().message()));
    }
    REGENT_ASSIGN_OR_RETURN(Bootstrapped joined, JoinExisting(settings, named, *existing));
    joined.facts.incarnation = incarnation;
    REGENT_RETURN_IF_ERROR(RefuseSecondLife(joined.facts, existing->members));
    return joined;
  }
  Bootstrapped bootstrapped = AssignIds(settings, named);
  bootstrapped.facts.incarnation = incarnation;
  // Asks all members, because one of them may not know yet what the others know.
  for (const PeerUrl& other : others) {
    const absl::StatusOr<ClusterMembers> running = FetchMembers({other}, PeerTls(settings), kAskForMembers);
    if (!running.ok() || running->cluster_id != bootstrapped.facts.identity.cluster_id) continue;
    REGENT_RETURN_IF_ERROR(RefuseSecondLife(bootstrapped.facts, running->members));
  }
  return bootstrapped;
}

// For a member that joined and stopped before it received the first entry. It does not know the other members, and
// would start a cluster of its own if it did not ask again.
absl::StatusOr<std::vector<api::Member>> JoinAgain(Settings settings, storage::DataFolder& folder,
                                                   const storage::NodeFacts& facts, const Pause& pause,
                                                   const std::optional<ReturnRequest>& returning) {
  settings.initial_cluster_state = "existing";
  REGENT_ASSIGN_OR_RETURN(Bootstrapped bootstrapped, Bootstrap(settings, facts.incarnation, pause, returning));
  if (bootstrapped.facts.identity == facts.identity) return std::move(bootstrapped.members);
  if (settings.join.empty()) {
    return absl::FailedPreconditionError("the data directory belongs to member " + Hexadecimal(facts.identity.node_id) +
                                         ", but --initial-cluster names another one");
  }
  // The cluster has removed the member, for example because it did not run for ten minutes. `regent join` moves the
  // directory aside if it finds the record.
  std::vector<std::string> keys;
  for (const api::Member& member : bootstrapped.members) {
    if (!member.key.empty()) keys.push_back(member.key);
  }
  REGENT_RETURN_IF_ERROR(folder.RecordRemoval(keys));
  return absl::FailedPreconditionError(
      "the cluster has removed this node before it received any data: run regent join again, or start with an empty "
      "data directory");
}

uint64_t DrawIncarnation(uint64_t seed) { return Random(seed ^ 0x666f6c646572).Next() | 1; }

// A new data directory gets a random incarnation. So does one from before incarnations existed, which was not lost.
uint64_t IncarnationOf(const storage::DataFolder& folder, uint64_t seed) {
  const bool known = folder.facts().has_value() && folder.facts()->incarnation != 0;
  return known ? folder.facts()->incarnation : DrawIncarnation(seed);
}

void LogFindings(const storage::RecoveredLog& recovered) {
  for (const std::string& note : recovered.notes) LOG(WARNING) << note;
  if (recovered.torn_bytes > 0) {
    LOG(WARNING) << "discarded a torn tail of the log" << Field("where", recovered.torn_where)
                 << Field("bytes", recovered.torn_bytes);
  }
}

absl::Status WarnOfUnknownNames(const storage::DataFolder& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, folder.UnknownNames());
  LOG_IF(WARNING, !names.empty())
      << "the data directory is new, but it contains files that are not Regent's: check that --data-dir is right"
      << Field("data-dir", folder.places().data) << Field("files", absl::StrJoin(names, " "));
  return absl::OkStatus();
}

// For DataFolder::Open: like etcd, waits for the process that uses the data directory, and logs that regularly.
std::function<bool(const std::string&)> WaitForLock(const std::string& data_dir, const Pause& pause) {
  if (pause == nullptr) return nullptr;
  return [=, waited = std::chrono::milliseconds(0)](const std::string& lock) mutable {
    if (waited % kLockReport == std::chrono::milliseconds(0)) {
      LOG(WARNING) << "waiting for another process to release the data directory" << Field("data-dir", data_dir)
                   << Field("lock", lock) << Field("waited", std::to_string(waited / std::chrono::seconds(1)) + "s");
    }
    waited += kLockRetry;
    return pause(kLockRetry, "another process uses the data directory " + data_dir);
  };
}

// If the data still belongs to the member that the cluster has replaced (returning.h), moves it aside.
absl::Status MoveFormerAside(storage::Files& files, const storage::DataFolderOptions& options, uint64_t former_id) {
  std::vector<std::string> damage;  // the next Open reports it
  const absl::StatusOr<std::unique_ptr<storage::DataFolder>> folder =
      storage::DataFolder::OpenToLook(files, options, &damage);
  if (absl::IsNotFound(folder.status())) return absl::OkStatus();  // it was moved, and nothing was created since
  REGENT_RETURN_IF_ERROR(folder.status());
  const std::optional<storage::NodeFacts>& facts = (*folder)->facts();
  if (!facts.has_value() || facts->identity.node_id != former_id) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::string aside, (*folder)->MoveAside());
  LOG(WARNING) << "the cluster continued without this member, which joins again. Its former data directory is not "
                  "needed any more when the node is in sync"
               << Field("moved-to", aside);
  return absl::OkStatus();
}

// `returning` is set if the node joins again.
absl::Status OpenFolder(const Settings& settings, const StorageParts& parts, uint64_t seed, NodeStorage& opened,
                        std::optional<ReturnRequest>* returning) {
  storage::Files& files = *opened.files;
  const std::string data_dir = DataDirectory(settings);
  REGENT_RETURN_IF_ERROR(RefuseInterruptedRestore(files, data_dir));
  REGENT_RETURN_IF_ERROR(TakeOverEtcd(files, parts.open_engine,
                                      {.data_dir = data_dir,
                                       .wal_dir = settings.wal_dir,
                                       .name = settings.name,
                                       .incarnation = DrawIncarnation(seed)}));
  REGENT_ASSIGN_OR_RETURN(*returning, ReadReturnRequest(files, data_dir));
  const storage::DataFolderOptions options{
      .data_dir = data_dir, .wal_dir = settings.wal_dir, .wait = WaitForLock(data_dir, parts.pause)};
  if (returning->has_value()) REGENT_RETURN_IF_ERROR(MoveFormerAside(files, options, (*returning)->former_id));
  REGENT_ASSIGN_OR_RETURN(opened.folder, storage::DataFolder::Open(files, options));
  return opened.folder->ForgetRemoval();
}

// An error of the file system names only the path and the reason.
absl::Status WithAdvice(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status) && !absl::IsNotFound(status)) return status;
  return absl::Status(status.code(), std::string(status.message()) + kDirectoryAdvice);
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

// As in etcd, the data on disk determines the members, and --initial-cluster counts only for an empty data directory.
// Warns if the flag names other members, so that the operator notices that it has no effect.
absl::Status WarnOfIgnoredCluster(const Settings& settings, NodeStorage& opened) {
  if (settings.initial_cluster == Settings().initial_cluster) return absl::OkStatus();
  const absl::StatusOr<std::vector<BootstrapMember>> named = ParseInitialCluster(settings.initial_cluster);
  if (!named.ok()) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::vector<api::Member> members,
                          StoredMembers(*opened.log, *opened.state_machine, opened.recovered));
  std::vector<StoredMember> stored;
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

// Carries out --force-new-cluster or `regent recover`. Log and store must be open.
absl::Status Force(const Settings& settings, const std::optional<Recovery>& recovery, NodeStorage& opened) {
  if (!opened.folder->complete()) {
    LOG(WARNING) << "--force-new-cluster has no effect: there is no data yet";
    return absl::OkStatus();
  }
  api::Member self{.id = opened.facts.identity.node_id, .name = settings.name};
  for (const Url& url : settings.initial_advertise_peer_urls) self.peer_urls.push_back(url.text);
  REGENT_ASSIGN_OR_RETURN(const std::vector<uint64_t> dropped,
                          ForceNewCluster(*opened.log, *opened.state_machine, self, &opened.recovered, recovery));
  std::string ids;
  for (const uint64_t id : dropped) ids += (ids.empty() ? "" : " ") + Hexadecimal(id);
  if (recovery.has_value()) {
    LOG(WARNING) << "regent recover: this member continues the cluster alone"
                 << Field("member-id", Hexadecimal(self.id)) << Field("removed", ids)
                 << Field("last-index", opened.recovered.last_index.value);
    return absl::OkStatus();
  }
  LOG(WARNING) << (dropped.empty() ? "--force-new-cluster: this member is the only one already"
                                   : "--force-new-cluster: THIS MEMBER IS A CLUSTER OF ITS OWN NOW; the others are "
                                     "removed for ever, never start them again, add new ones instead")
               << "; start it without the flag from now on" << Field("member-id", Hexadecimal(self.id))
               << Field("removed", ids) << Field("last-index", opened.recovered.last_index.value);
  return absl::OkStatus();
}

// Why `regent recover` must not be carried out any more; empty if it may. Its start can have been interrupted, for example
// by a full disk, and the lost members may run again since.
absl::StatusOr<std::string> WhyOutdated(const Settings& settings, int64_t requested, NodeStorage& opened) {
  if (static_cast<int64_t>(UnixSeconds()) - requested > kRecoverWithin.count()) return "it was requested too long ago";
  REGENT_ASSIGN_OR_RETURN(const std::vector<api::Member> members,
                          StoredMembers(*opened.log, *opened.state_machine, opened.recovered));
  size_t voters = 0, responding = 0;
  for (const api::Member& member : members) {
    if (member.is_learner || member.awaits_vote) continue;
    ++voters;
    if (member.id == opened.facts.identity.node_id) {
      ++responding;
      continue;
    }
    const absl::StatusOr<ClusterMembers> known =
        FetchMembers(ParsePeerUrls(member.peer_urls), PeerTls(settings), kAskForMembers, member.key);
    responding += known.ok() && known->cluster_id == opened.facts.identity.cluster_id ? 1 : 0;
  }
  return voters > 1 && responding > voters / 2 ? "most voters respond" : "";
}

// The request is removed last. After a crash, the next start repeats everything, which changes nothing that is complete. A
// request that cannot be carried out is removed, too.
absl::Status ForceIfRequested(const Settings& settings, NodeStorage& opened) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<int64_t> requested, opened.folder->RecoveryRequested());
  if (requested.has_value()) {
    REGENT_ASSIGN_OR_RETURN(const std::string outdated, WhyOutdated(settings, *requested, opened));
    if (!outdated.empty()) {
      LOG(WARNING) << "an unfinished regent recover is not carried out: " << outdated;
      return opened.folder->RemoveRecoveryRequest();
    }
    const Recovery recovery{.version = std::string(kRegentVersion),
                            .unix_seconds = static_cast<int64_t>(UnixSeconds())};
    const absl::Status forced = Force(settings, recovery, opened);
    if (!forced.ok() && !absl::IsFailedPrecondition(forced)) return forced;
    REGENT_RETURN_IF_ERROR(opened.folder->RemoveRecoveryRequest());
    return forced;
  }
  return settings.force_new_cluster ? Force(settings, std::nullopt, opened) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<NodeStorage>> OpenNodeStorage(const Settings& settings, StorageParts parts,
                                                             uint64_t seed, Metrics& metrics) {
  auto opened = std::make_unique<NodeStorage>();
  opened->files = std::move(parts.files);
  storage::Files& files = *opened->files;
  std::optional<ReturnRequest> returning;
  REGENT_RETURN_IF_ERROR(WithAdvice(OpenFolder(settings, parts, seed, *opened, &returning)));
  parts.on_locked();
  storage::DataFolder& folder = *opened->folder;
  if (!folder.facts().has_value()) REGENT_RETURN_IF_ERROR(WarnOfUnknownNames(folder));
  REGENT_RETURN_IF_ERROR(EnsurePeerCertificate(settings));
  std::vector<api::Member> first_members;
  const uint64_t incarnation = IncarnationOf(folder, seed);
  if (folder.complete()) {
    opened->facts = *folder.facts();
    opened->facts.incarnation = incarnation;
    REGENT_RETURN_IF_ERROR(folder.Claim(opened->facts));
  } else {
    REGENT_ASSIGN_OR_RETURN(Bootstrapped bootstrapped, Bootstrap(settings, incarnation, parts.pause, returning));
    opened->facts = bootstrapped.facts;
    if (settings.initial_cluster_state == "existing" || !settings.join.empty() || returning.has_value()) {
      opened->joining = std::move(bootstrapped.members);
    } else {
      first_members = std::move(bootstrapped.members);
    }
    REGENT_RETURN_IF_ERROR(folder.Claim(opened->facts));
  }
  REGENT_ASSIGN_OR_RETURN(const std::string unprotected, storage::KeepEtcdOut(files, folder.places()));
  LOG_IF(WARNING, !unprotected.empty())
      << "the data directory is not fully protected: an etcd that is started in it may delete the log"
      << Field("data-dir", folder.places().data) << Field("error", unprotected);
  opened->reserve = std::make_unique<storage::ReserveFile>(files, folder.reserve_path(), parts.reserve);
  if (const absl::Status held = opened->reserve->Hold(); !held.ok()) {
    LOG(WARNING) << "the disk has too little space for the reserve file" << Field("error", std::string(held.message()));
    if (absl::IsResourceExhausted(held)) REGENT_RETURN_IF_ERROR(opened->reserve->GiveUpForStart());
  }
  storage::LogOptions log_options = MakeLogOptions(std::move(parts.log), *opened, seed, metrics);
  REGENT_ASSIGN_OR_RETURN(opened->log, storage::LogStore::Open(files, folder.wal_path(), opened->facts.identity,
                                                               std::move(log_options), &opened->recovered));
  if (parts.wrap_log) opened->log = parts.wrap_log(std::move(opened->log));
  LogFindings(opened->recovered);
  if (folder.complete() && opened->recovered.last_index == raft::Index{} && !settings.force_new_cluster) {
    REGENT_ASSIGN_OR_RETURN(opened->joining, JoinAgain(settings, folder, opened->facts, parts.pause, returning));
  }
  if (returning.has_value() && opened->recovered.last_index != raft::Index{}) {
    REGENT_RETURN_IF_ERROR(RemoveReturnRequest(files, DataDirectory(settings)));
  }
  if (!first_members.empty()) {
    REGENT_RETURN_IF_ERROR(WriteBootstrapEntry(*opened->log, first_members, &opened->recovered));
  }
  opened->snapshots = std::make_unique<FolderSnapshots>(files, folder, parts.open_engine);
  REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine,
                          parts.open_engine(folder.store_path(), folder.store_generation()));
  opened->snapshots->SetCurrent(engine);
  REGENT_ASSIGN_OR_RETURN(opened->state_machine, storage::StateMachine::Open(std::move(engine), parts.state_machine));
  if (folder.complete()) {
    REGENT_ASSIGN_OR_RETURN(
        std::shared_ptr<storage::Engine> installed,
        opened->snapshots->FinishInstall(opened->recovered.base_index, opened->state_machine->applied()));
    if (installed != nullptr) opened->state_machine->Replace(std::move(installed));
    REGENT_RETURN_IF_ERROR(opened->snapshots->Clean());
    REGENT_RETURN_IF_ERROR(WarnOfIgnoredCluster(settings, *opened));
  }
  REGENT_RETURN_IF_ERROR(ForceIfRequested(settings, *opened));
  if (!folder.complete()) REGENT_RETURN_IF_ERROR(folder.Complete());
  return opened;
}

}  // namespace regent::server
