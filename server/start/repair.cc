#include "server/start/repair.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/members/history_rules.h"
#include "server/peer/join_cluster.h"
#include "server/peer/peer_urls.h"
#include "server/peer/testimony.h"
#include "server/restore/new_node.h"
#include "server/runtime/clock.h"
#include "server/runtime/json_log.h"
#include "server/runtime/mutex.h"
#include "server/start/joining_node.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/posix_files.h"

namespace regent::server {
namespace {

constexpr std::string_view kDamageKinds[] = {"suspect\n", "useless\n", "replaced\n", "unique\n"};
constexpr int kUnansweredFor = 10;  // election timeouts
constexpr int kCloneAfter = 60;     // the same
constexpr uint64_t kRepairsWithoutDelay = 3;
constexpr std::chrono::seconds kRepairDelayMax = std::chrono::hours(1);

// A clock that went back makes the age unknown, and very large here.
uint64_t SecondsSinceRepair(const MemberFile& file, int64_t unix_seconds) {
  return static_cast<uint64_t>(unix_seconds) - file.repaired_at;
}

bool IsRefusal(const absl::Status& status) { return absl::IsFailedPrecondition(status) || absl::IsNotFound(status); }

// Such a member would take a spare back into its own history, or tell it that it was removed.
bool HasOlderHistory(const Settings& settings, const MemberFile& file, const api::Member& peer) {
  if (file.role == MemberFile::Role::kMember || file.history == KnownHistory()) return false;
  const Testimony question{.cluster_id = file.cluster_id,
                           .origin = file.origin,
                           .node_id = file.node_id,
                           .name = settings.name,
                           .is_spare = true,
                           .mark = file.history.mark};
  const std::optional<HeardTestimony> heard =
      AskForTestimony(peer, question, *PeerTls(settings), 2 * PatienceForMemberList(settings));
  return heard.has_value() && IsBehind(heard->testimony.mark, file.history.mark);
}

std::string WaitingText(const absl::Status& refusal) {
  if (absl::IsAborted(refusal))
    return "The cluster replaces this node's data as soon as it has not heard the node for some seconds";
  return absl::StrCat(
      "This node waits for a repair, ",
      IsRefusal(refusal)
          ? absl::StrCat("but it may have been removed, or the members need an upgrade (", refusal.message(), "). ")
          : "which needs a quorum of the other members: start them, or run regent recover on one of them. ",
      "To join with a new token instead, use regent join --move-data-aside");
}

uint64_t TreeBytes(storage::Files& files, const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> names = files.List(path);
  if (!names.ok()) {
    const auto file = files.Open(path, storage::OpenMode::kExisting);
    return file.ok() ? (*file)->Size().value_or(0) : 0;
  }
  uint64_t bytes = 0;
  for (const std::string& name : *names) bytes += TreeBytes(files, layout::In(path, name));
  return bytes;
}

// The record goes last, so that the next attempt continues after a crash.
absl::Status DeleteAside(storage::Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(folder));
  for (const std::string& name : names) {
    if (name != layout::kDamage) REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(folder, name)));
  }
  REGENT_RETURN_IF_ERROR(files.SyncFolder(folder));
  REGENT_RETURN_IF_ERROR(RemoveTree(files, folder));
  return files.SyncFolder(storage::ParentOf(folder));
}

}  // namespace

absl::StatusOr<std::optional<DamageRecord>> ReadDamageRecord(storage::Files& files, const std::string& folder) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> lines,
                          storage::ReadCheckedFile(files, folder, layout::kDamage));
  if (!lines.has_value()) return std::nullopt;
  for (size_t kind = 0; kind < std::size(kDamageKinds); ++kind) {
    if (!lines->starts_with(kDamageKinds[kind])) continue;
    const std::string what = lines->substr(kDamageKinds[kind].size());
    return DamageRecord{static_cast<DamageRecord::Kind>(kind), what.substr(0, what.find('\n'))};
  }
  return absl::DataLossError(layout::In(folder, layout::kDamage) + " is malformed");
}

absl::Status WriteDamageRecord(storage::Files& files, const std::string& folder, const DamageRecord& record) {
  return storage::ReplaceCheckedFile(files, folder, layout::kDamage,
                                     std::string(kDamageKinds[static_cast<size_t>(record.kind)]) + record.what + "\n");
}

void RecordForRepair(const Settings& settings, DamageRecord::Kind kind, const std::string& what) {
  static Mutex mutex;  // several threads can meet the same damage
  const MutexLock lock(mutex);
  storage::PosixFiles files;
  const std::optional<MemberFile> file = ReadMemberFile(files, settings).value_or(std::nullopt);
  if (!RepairsItself(settings) || !file.has_value() || file->peers.empty()) return;
  const std::string folder = layout::MemberFolder(DataDirectory(settings));
  // An earlier verdict stays, unless the new one protects more.
  const std::optional<DamageRecord> earlier = ReadDamageRecord(files, folder).value_or(std::nullopt);
  if (earlier.has_value() && earlier->kind > kind) return;
  const absl::Status written = WriteDamageRecord(files, folder, {kind, what});
  LOG_IF(WARNING, written.ok()) << "the next start repairs this node";
  LOG_IF(ERROR, !written.ok()) << "cannot record the damage for the next start: " << written;
}

std::chrono::seconds RepairDelay(const MemberFile& file, int64_t unix_seconds) {
  if (file.repairs < kRepairsWithoutDelay) return {};
  const uint64_t doublings = std::min<uint64_t>(file.repairs - kRepairsWithoutDelay, 10);
  const uint64_t delay = std::min<uint64_t>(uint64_t{30} << doublings, kRepairDelayMax.count());
  return std::chrono::seconds(delay - std::min(delay, SecondsSinceRepair(file, unix_seconds)));
}

void CountRepair(int64_t unix_seconds, MemberFile& file) {
  file.repairs = SecondsSinceRepair(file, unix_seconds) < 24 * 3600 ? file.repairs + 1 : 1;
  file.repaired_at = unix_seconds;
}

absl::StatusOr<JoinAnswer> AskEachPeer(const Settings& settings, const MemberFile& file, const std::string& why,
                                       const std::function<bool()>& may_go_on) {
  JoinRequest request = MakeJoinRequest(settings);
  request.problem = why;
  absl::Status best = absl::UnavailableError("it knows no address of another member");
  for (const api::Member& peer : file.peers) {
    if (HasOlderHistory(settings, file, peer)) continue;
    for (const PeerUrl& url : ParsePeerUrls(peer.peer_urls)) {
      if (!may_go_on()) return absl::CancelledError("the process was asked to end before the repair");
      const JoinTarget target{.host = url.address.host, .port = url.address.port, .token = {.issuer_key = peer.key}};
      absl::StatusOr<JoinAnswer> answer =
          JoinCluster(target, *PeerTls(settings), request, 6 * PatienceForMemberList(settings));
      if (answer.ok() || absl::IsAborted(answer.status())) return answer;
      if (!IsRefusal(best)) best = answer.status();
    }
  }
  return best;
}

absl::StatusOr<JoinAnswer> AskForNewId(const Settings& settings, const MemberFile& file, const std::string& why,
                                       const Pause& pause) {
  std::string said = why;
  const auto may_go_on = [&] { return pause == nullptr || pause(std::chrono::milliseconds(200), said); };
  bool was_heard = false;
  MonotonicTime since = SteadyNow();  // the answers have been of the same kind
  while (true) {
    absl::StatusOr<JoinAnswer> answer = AskEachPeer(settings, file, why, may_go_on);
    if (answer.ok() || absl::IsCancelled(answer.status())) return answer;
    const bool is_heard = absl::IsAborted(answer.status());
    if (std::exchange(was_heard, is_heard) != is_heard) since = SteadyNow();
    const std::string text = absl::StrCat(why, ". ", WaitingText(answer.status()));
    LOG_IF(WARNING, text != said) << "waiting for a repair" << Field("reason", text)
                                  << Field("error", std::string(answer.status().message()));
    said = text;
    if (SteadyNow() - since >= (is_heard ? kCloneAfter : kUnansweredFor) * settings.election_timeout) {
      return is_heard ? answer.status() : absl::UnavailableError(text);
    }
    if (!may_go_on()) return absl::CancelledError(text);
  }
}

absl::Status DeleteReplacedData(storage::Files& files, const Settings& settings, DeleteWhen when,
                                const std::vector<raft::TermRun>& terms) {
  const std::string data_dir = DataDirectory(settings);
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(data_dir));
  for (const std::string& name : names) {
    if (!layout::IsMovedAside(name)) continue;
    const std::string folder = layout::In(data_dir, name);
    const std::optional<DamageRecord> record = ReadDamageRecord(files, folder).value_or(std::nullopt);
    if (!record.has_value())
      files.RemoveEmptyFolder(folder).IgnoreError();  // a crash came after the record was deleted
    if (!record.has_value() || record->kind != DamageRecord::Kind::kReplaced) continue;
    const auto is_lost = [&](const storage::AppliedEntry& entry) {
      return name.ends_with(storage::ToHex(entry.member)) && Conflicts(terms, {}, {{entry.term}, {entry.index}});
    };
    if (std::ranges::any_of(storage::ReadAppliedFile(files, layout::In(folder, layout::kApplied)), is_lost)) {
      LOG(ERROR) << "the former data of this node has writes that the cluster has lost, and is kept"
                 << Field("path", folder);
      continue;
    }
    REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(data_dir));
    if (when == DeleteWhen::kSpaceIsShort && free_bytes / 2 > TreeBytes(files, folder)) continue;
    if (!settings.wal_dir.empty()) REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(settings.wal_dir, name)));
    REGENT_RETURN_IF_ERROR(DeleteAside(files, folder));
    LOG(INFO) << "deleted former data, which other members have replaced" << Field("path", folder);
  }
  return absl::OkStatus();
}

}  // namespace regent::server
