#include "server/startup/restore/take_over.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "api/contract/status_macros.h"
#include "api/contract/wire.h"
#include "glog/logging.h"
#include "server/base/config/version.h"
#include "server/base/runtime/json_log.h"
#include "server/startup/restore/new_node.h"
#include "storage/disk/etcd_guard.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/posix_files.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/etcd_import.h"
#include "storage/etcd_file/etcd_log.h"
#include "storage/etcd_file/etcd_replay.h"
#include "storage/etcd_file/etcd_rows.h"

namespace regent::server {
namespace {

// What etcd's files say about the cluster.
struct EtcdMember {
  storage::EtcdLog log;
  uint64_t consistent_index = 0;  // the database contains at least the entries up to this one
  std::vector<api::Member> members;
  std::set<std::string> removed;  // IDs in hexadecimal
};

std::optional<api::Member> ParseMember(std::string_view key, std::string_view json) {
  google::protobuf::Struct parsed;
  if (!google::protobuf::util::JsonStringToMessage(std::string(json), &parsed).ok()) return std::nullopt;
  constexpr size_t kDigitsMax = 16;
  const std::optional<uint64_t> id = key.size() > kDigitsMax ? std::nullopt : storage::FromHex(key, key.size());
  if (!id.has_value()) return std::nullopt;
  api::Member member{.id = *id};
  const auto& fields = parsed.fields();
  if (const auto name = fields.find("name"); name != fields.end()) member.name = name->second.string_value();
  if (const auto urls = fields.find("peerURLs"); urls != fields.end()) {
    for (const auto& url : urls->second.list_value().values()) member.peer_urls.push_back(url.string_value());
  }
  return member.id == 0 || member.peer_urls.empty() ? std::nullopt : std::optional(std::move(member));
}

absl::StatusOr<EtcdMember> ReadEtcdMember(storage::BoltReader& database, const std::string& wal_dir) {
  storage::ReadOnlyPosixFiles files;
  EtcdMember etcd;
  REGENT_RETURN_IF_ERROR(database.ForEach(storage::NameOf(storage::EtcdBucket::kMeta),
                                          [&](std::string_view key, std::string_view value) -> absl::Status {
                                            if (key == "consistent_index" && value.size() == 8)
                                              etcd.consistent_index = storage::ReadBigEndian64(value);
                                            return absl::OkStatus();
                                          }));
  REGENT_RETURN_IF_ERROR(database.ForEach(storage::NameOf(storage::EtcdBucket::kMembers),
                                          [&](std::string_view key, std::string_view value) -> absl::Status {
                                            std::optional<api::Member> member = ParseMember(key, value);
                                            if (!member.has_value())
                                              return absl::DataLossError("etcd's database file has a malformed member");
                                            etcd.members.push_back(*std::move(member));
                                            return absl::OkStatus();
                                          }));
  std::sort(etcd.members.begin(), etcd.members.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  REGENT_RETURN_IF_ERROR(database.ForEach(storage::NameOf(storage::EtcdBucket::kMembersRemoved),
                                          [&](std::string_view key, std::string_view) -> absl::Status {
                                            etcd.removed.emplace(key);
                                            return absl::OkStatus();
                                          }));
  absl::StatusOr<storage::EtcdLog> log = storage::ReadEtcdLog(files, wal_dir, etcd.consistent_index);
  if (absl::IsDataLoss(log.status())) {
    return absl::FailedPreconditionError(
        absl::StrCat("the log of the etcd server is damaged, or etcd was killed (", std::string(log.status().message()),
                     "): start etcd with this directory again, stop it with SIGTERM, and then start Regent"));
  }
  if (!log.ok()) return log.status();
  etcd.log = *std::move(log);
  return etcd;
}

using UrlsById = std::map<uint64_t, std::vector<std::string>>;

// Applies a change of the members unless etcd rejects it. False if it is malformed.
bool ApplyMemberChange(std::string_view data, const std::set<std::string>& removed, UrlsById& members) {
  enum Kind : uint64_t { kAdd, kRemove, kUpdate, kAddLearner };
  uint64_t kind = kAdd, id = 0;
  std::string_view json;
  api::WireReader reader(data);
  while (const std::optional<api::WireField> field = reader.Next()) {
    if (field->tag == api::VarintTag(2)) kind = field->varint;
    if (field->tag == api::VarintTag(3)) id = field->varint;
    if (field->tag == api::BytesTag(4)) json = field->bytes;
  }
  if (reader.malformed() || kind > kAddLearner) return false;
  if (kind == kRemove) {
    members.erase(id);
    return true;
  }
  if (removed.contains(Hexadecimal(id)) || members.contains(id) != (kind == kUpdate)) return true;
  const std::optional<api::Member> member = ParseMember(Hexadecimal(id), json);
  if (!member.has_value()) return false;
  const std::vector<std::string>& wanted = member->peer_urls;
  for (const auto& [other, urls] : members) {
    const bool is_taken = std::find_first_of(urls.begin(), urls.end(), wanted.begin(), wanted.end()) != urls.end();
    if (other != id && is_taken) return true;
  }
  members[id] = wanted;
  return true;
}

// Whether the log continues the database without a gap, and leaves its members as they are. See also etcd_replay.h.
bool TailKeepsMembers(const EtcdMember& etcd) {
  UrlsById before;
  for (const api::Member& member : etcd.members) before[member.id] = member.peer_urls;
  UrlsById after = before;
  uint64_t index = etcd.consistent_index;
  for (const storage::EtcdEntry& entry : etcd.log.tail) {
    if (entry.index != ++index) return false;
    if (entry.type == storage::EtcdEntry::kNormal) continue;
    if (entry.type != storage::EtcdEntry::kMemberChange) return false;
    if (!ApplyMemberChange(entry.data, etcd.removed, after)) return false;
  }
  return after == before;
}

absl::Status WritesOnlyInLog(const EtcdMember& etcd) {
  return absl::FailedPreconditionError(absl::StrCat(
      "etcd's last writes, among the entries ", etcd.consistent_index + 1, " to ", etcd.log.tail.back().index,
      ", are only in its log. Start etcd with this directory again, stop it with SIGTERM, and then start Regent. "
      "If this message remains, put or delete a key with etcdctl before you stop etcd"));
}

absl::Status CheckUsable(const EtcdMember& etcd) {
  const bool is_new = etcd.log.writes == 0;  // made by a restore and not used since
  if (etcd.members.size() > 1 && !is_new) {
    return absl::FailedPreconditionError(
        absl::StrCat("this etcd belongs to a cluster of ", etcd.members.size(),
                     " members, whose directories differ. Save a snapshot with etcdctl snapshot save while the cluster "
                     "runs, stop all "
                     "members, and run regent restore with this file and an empty directory for each of them"));
  }
  if (!TailKeepsMembers(etcd)) return WritesOnlyInLog(etcd);
  for (const api::Member& member : etcd.members) {
    if (member.id == etcd.log.node_id) return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "etcd's database file does not name the member that its log belongs to: save a snapshot with etcdctl snapshot "
      "save, "
      "and run regent restore with this file and an empty directory");
}

absl::Status Refused(const absl::Status& why, const TakeOverOptions& options) {
  return {why.code(), absl::StrCat("cannot take over the data of an etcd server in ", options.data_dir, ": ",
                                   std::string(why.message()), ". Nothing was changed")};
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> LockEtcdOut(const std::string& database) {
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = storage::ReadOnlyPosixFiles().Lock(database);
  if (lock.ok()) return lock;
  return absl::FailedPreconditionError("it is still running (" + std::string(lock.status().message()) + "): stop it");
}

absl::Status BuildFromEtcd(storage::Files& files, const OpenStore& open_store, const TakeOverOptions& options,
                           NewNode* node) {
  storage::ReadOnlyPosixFiles source;
  const std::string path = layout::EtcdStore(options.data_dir);
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, source.Open(path, storage::OpenMode::kExisting));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> database, storage::BoltReader::Open(*file));
  REGENT_ASSIGN_OR_RETURN(const EtcdMember etcd, ReadEtcdMember(*database, layout::DefaultLogFolder(options.data_dir)));
  REGENT_RETURN_IF_ERROR(CheckUsable(etcd));
  node->facts.identity = {.cluster_id = etcd.log.cluster_id, .node_id = etcd.log.node_id};
  node->members = etcd.members;
  LOG(INFO) << "taking over the data of an etcd server" << Field("data-dir", options.data_dir)
            << Field("bytes", database->size_bytes());
  storage::EtcdImportResult result;
  const auto fill = [&](const std::string& directory,
                        uint64_t generation) -> absl::StatusOr<std::shared_ptr<storage::Engine>> {
    REGENT_ASSIGN_OR_RETURN(const uint64_t free_bytes, files.FreeBytes(options.data_dir));
    REGENT_ASSIGN_OR_RETURN(std::shared_ptr<storage::Engine> engine, open_store(directory, generation));
    REGENT_ASSIGN_OR_RETURN(
        result, storage::ImportEtcdFile(*database, *engine,
                                        {.free_bytes = free_bytes, .version = std::string(kRegentVersion)}));
    REGENT_ASSIGN_OR_RETURN(const bool complete, storage::ReplayChangesNothing(etcd.log.tail, engine));
    if (!complete) return WritesOnlyInLog(etcd);
    return engine;
  };
  REGENT_RETURN_IF_ERROR(RefuseSecondBuild(*node));  // again, because reading etcd's log takes time
  REGENT_RETURN_IF_ERROR(BuildNode(files, *node, fill));
  LOG(INFO) << "copied the data of the etcd server" << Field("revision", result.revision)
            << Field("versions", result.versions);
  return absl::OkStatus();
}

NewNode NodeToTakeOver(const TakeOverOptions& options) {
  return {.data_dir = options.data_dir,
          .wal_dir = "",
          .staging = layout::kTakingOver,
          .facts = {.identity = {}, .name = options.name, .incarnation = options.incarnation},
          .members = {}};
}

absl::Status Finish(storage::Files& files, const NewNode& node) {
  REGENT_RETURN_IF_ERROR(PutInPlace(files, node));
  LOG(WARNING) << "this data directory belongs to Regent now; etcd's files were moved aside, delete them when you no "
                  "longer need them"
               << Field("etcd-files", layout::In(node.data_dir, layout::kEtcdAside));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<size_t> ImportEtcdDirectory(const std::string& data_dir, const std::shared_ptr<storage::Engine>& engine,
                                           const storage::EtcdImportOptions& options) {
  const std::string path = layout::EtcdStore(data_dir);
  const auto incomplete = [&path](const std::string& cause) {
    return absl::FailedPreconditionError(
        cause + ". Start etcd again, save a snapshot, and restore that. To do without the last writes, restore " +
        path + " with --skip-hash-check");
  };
  storage::ReadOnlyPosixFiles files;
  if (files.Exists(path).value_or(false) && !storage::HoldsEtcdStore(files, {.data = data_dir}).value_or(true)) {
    return absl::InvalidArgumentError(
        "it is a data directory of Regent that has lost member/identity, and member/snap/db holds no data. Restore a "
        "backup, or the directory of another member");
  }
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::File> file, files.Open(path, storage::OpenMode::kExisting));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::FileLock> lock, LockEtcdOut(path));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::BoltReader> database, storage::BoltReader::Open(*file));
  const absl::StatusOr<EtcdMember> etcd = ReadEtcdMember(*database, layout::DefaultLogFolder(data_dir));
  if (absl::IsFailedPrecondition(etcd.status())) return incomplete("its log is damaged, or etcd was killed");
  if (etcd.ok() ? etcd->log.node_id == 0 : absl::IsNotFound(etcd.status())) return incomplete("its log is missing");
  REGENT_RETURN_IF_ERROR(etcd.status());
  REGENT_RETURN_IF_ERROR(storage::ImportEtcdFile(*database, *engine, options).status());
  REGENT_ASSIGN_OR_RETURN(const bool complete, storage::ReplayChangesNothing(etcd->log.tail, engine));
  if (!complete || !TailKeepsMembers(*etcd)) return incomplete("its last writes are only in its log");
  return etcd->members.size();
}

absl::Status FinishTakeOver(storage::Files& files, const TakeOverOptions& options) {
  const NewNode node = NodeToTakeOver(options);
  REGENT_RETURN_IF_ERROR(RefuseSecondBuild(node));
  return Finish(files, node);
}

absl::Status TakeOverEtcd(storage::Files& files, const OpenStore& open_store, const TakeOverOptions& options) {
  NewNode node = NodeToTakeOver(options);
  const std::string member = layout::MemberFolder(options.data_dir);
  const std::string staging = layout::In(options.data_dir, layout::kTakingOver);
  const std::string aside = layout::In(options.data_dir, layout::kEtcdAside);
  REGENT_RETURN_IF_ERROR(RefuseSecondBuild(node));
  REGENT_ASSIGN_OR_RETURN(const bool is_aside, files.Exists(aside));
  if (!options.wal_dir.empty() && !IsDefaultLogPlace(options.wal_dir, options.data_dir)) {
    return Refused(
        absl::FailedPreconditionError(
            "this is not possible with --wal-dir. Save a snapshot with etcdctl snapshot save, and run regent "
            "restore with this file and empty directories"),
        options);
  }
  if (is_aside) {
    return Refused(absl::FailedPreconditionError("files of an earlier etcd are still in " + aside + ": move them away"),
                   options);
  }
  // Held until etcd's files are aside, so that no etcd can change them meanwhile.
  const absl::StatusOr<std::unique_ptr<storage::FileLock>> lock = LockEtcdOut(layout::EtcdStore(options.data_dir));
  if (!lock.ok()) return Refused(lock.status(), options);
  if (const absl::Status built = BuildFromEtcd(files, open_store, options, &node); !built.ok()) {
    return Refused(built, options);
  }
  REGENT_RETURN_IF_ERROR(files.CreateFolder(layout::In(options.data_dir, layout::kProxy)));
  REGENT_RETURN_IF_ERROR(files.SyncFolder(options.data_dir));
  if (const absl::Status moved = files.Rename(member, aside); !moved.ok()) {
    REGENT_RETURN_IF_ERROR(
        files.RemoveEmptyFolder(layout::In(options.data_dir, layout::kProxy)));  // with it, etcd would not start
    REGENT_RETURN_IF_ERROR(RemoveTree(files, staging));
    return Refused(
        absl::Status(moved.code(), "etcd's files cannot be moved aside (" + std::string(moved.message()) + "). If " +
                                       member + " is a mount point, mount the data directory instead"),
        options);
  }
  REGENT_RETURN_IF_ERROR(files.SyncFolder(options.data_dir));
  return Finish(files, node);
}

}  // namespace regent::server
