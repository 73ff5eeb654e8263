#include "server/startup/restore/new_node.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/core/membership/bootstrap.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/log_bytes.h"
#include "storage/disk/posix_files.h"
#include "storage/etcd_file/sha256.h"
#include "storage/log/log_store.h"
#include "storage/state/detached_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {
namespace {

// Two files say that a log outside the data directory is being built: one in the staging directory with the place of the log,
// and one beside the log with the place of the staging directory. Only together do they allow deleting the log.
constexpr const char* kLogPlace = layout::kLogPlace;
constexpr const char* kStagingPlace = layout::kRestoring;

std::string StagingOf(const NewNode& node) { return node.data_dir + "/" + std::string(node.staging); }

std::string Line(const std::string& path) {
  std::error_code error;
  return std::filesystem::absolute(path, error).string() + "\n";
}

// The directory stays if it has the log of a former member, or is a mount point.
absl::Status RemoveSeparateLog(storage::Files& files, const std::string& wal_dir) {
  for (const std::string& name : files.List(wal_dir).value_or(std::vector<std::string>())) {
    if (name != layout::kLostAndFound && !layout::IsMovedAside(name))
      REGENT_RETURN_IF_ERROR(RemoveTree(files, layout::In(wal_dir, name)));
  }
  files.RemoveEmptyFolder(wal_dir).IgnoreError();
  return absl::OkStatus();
}

absl::Status BuildLog(storage::Files& files, const storage::DataFolder& folder, const NewNode& node) {
  storage::RecoveredLog recovered;
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::LogStore> log,
                          storage::LogStore::Open(files, folder.wal_path(), node.facts.identity,
                                                  {.seed = node.facts.incarnation}, &recovered));
  REGENT_RETURN_IF_ERROR(log->SaveHardState({.term = storage::kImportedTerm}));
  return log->Reset(kFirstIndex, storage::kImportedTerm);
}

// Members that restore the same data derive the same origin. A single member need not agree with anybody, so each of its
// restores gets another one.
uint64_t DeriveOrigin(const storage::StateMachine& store, const NewNode& node) {
  storage::Sha256 hash;
  hash.Add(storage::ToHex(store.digest()) + std::to_string(store.view()->revision().value));
  if (node.members.size() == 1) hash.Add(storage::ToHex(node.facts.incarnation));
  return storage::GetU64(hash.Finish().data()) | 1;
}

// Returns the origin.
absl::StatusOr<uint64_t> BuildStore(const storage::DataFolder& folder, const NewNode& node, FillStore fill) {
  REGENT_ASSIGN_OR_RETURN(const std::shared_ptr<storage::Engine> engine,
                          fill(folder.store_path(), folder.store_generation()));
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::StateMachine> machine,
                          storage::StateMachine::Open(engine, {}));
  const uint64_t origin = DeriveOrigin(*machine, node);
  const std::array<raft::Entry, 1> first = {MakeBootstrapEntry(node.members, kFirstIndex)};
  machine->Apply(first, nullptr);
  REGENT_ASSIGN_OR_RETURN(const raft::Index durable, machine->Flush());
  CHECK_EQ(durable.value, kFirstIndex.value);
  return origin;
}

absl::Status Build(storage::Files& files, const NewNode& node, FillStore fill) {
  REGENT_ASSIGN_OR_RETURN(const std::unique_ptr<storage::DataFolder> folder,
                          storage::DataFolder::Open(files, {.data_dir = StagingOf(node), .wal_dir = node.wal_dir}));
  if (!node.wal_dir.empty()) {
    REGENT_RETURN_IF_ERROR(storage::ReplaceCheckedFile(files, node.wal_dir, kStagingPlace, Line(StagingOf(node))));
    REGENT_RETURN_IF_ERROR(storage::ReplaceCheckedFile(files, StagingOf(node), kLogPlace, Line(node.wal_dir)));
  }
  storage::NodeFacts facts = node.facts;
  facts.restored = true;
  REGENT_ASSIGN_OR_RETURN(facts.origin, BuildStore(*folder, node, fill));
  REGENT_RETURN_IF_ERROR(folder->Claim(facts));
  REGENT_RETURN_IF_ERROR(BuildLog(files, *folder, node));
  return folder->Complete();
}

}  // namespace

absl::Status RemoveTree(storage::Files& files, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (!exists) return absl::OkStatus();
  const absl::StatusOr<std::vector<std::string>> names = files.List(path);
  if (!names.ok()) return files.Remove(path);
  for (const std::string& name : *names) REGENT_RETURN_IF_ERROR(RemoveTree(files, path + "/" + name));
  return files.RemoveEmptyFolder(path);
}

absl::Status RefuseSecondBuild(const NewNode& node) {
  const auto lock =
      storage::ReadOnlyPosixFiles().Lock(layout::In(layout::MemberFolder(StagingOf(node)), layout::kLock));
  if (!absl::IsFailedPrecondition(lock.status())) return lock.status();
  return absl::FailedPreconditionError("another process is filling the data directory " + node.data_dir +
                                       ": wait until it has ended (" + std::string(lock.status().message()) + ")");
}

absl::Status RemoveUnfinishedLog(storage::Files& files, const NewNode& node) {
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> log,
                          storage::ReadCheckedFile(files, StagingOf(node), kLogPlace));
  if (log != Line(node.wal_dir)) return absl::OkStatus();
  REGENT_ASSIGN_OR_RETURN(const std::optional<std::string> staging,
                          storage::ReadCheckedFile(files, node.wal_dir, kStagingPlace));
  return staging == Line(StagingOf(node)) ? RemoveSeparateLog(files, node.wal_dir) : absl::OkStatus();
}

bool HoldsNoLogYet(const std::vector<std::string>& names) {
  return std::all_of(names.begin(), names.end(),
                     [](const std::string& name) { return name == layout::kLock || name.starts_with(kStagingPlace); });
}

bool IsDefaultLogPlace(const std::string& wal_dir, const std::string& data_dir) {
  const auto place = [](const std::string& path) {
    std::error_code error;
    const std::filesystem::path whole = std::filesystem::absolute(path, error);
    return (std::filesystem::weakly_canonical(whole, error) / "").lexically_normal();
  };
  return !wal_dir.empty() && place(wal_dir) == place(layout::DefaultLogFolder(data_dir));
}

absl::Status BuildNode(storage::Files& files, const NewNode& node, FillStore fill) {
  REGENT_RETURN_IF_ERROR(RemoveTree(files, StagingOf(node)));
  const absl::Status built = Build(files, node, fill);
  if (built.ok()) return built;
  absl::Status removed = node.wal_dir.empty() ? absl::OkStatus() : RemoveSeparateLog(files, node.wal_dir);
  removed.Update(RemoveTree(files, StagingOf(node)));
  LOG_IF(ERROR, !removed.ok()) << "cannot remove what was built so far: " << removed.message();
  return built;
}

absl::Status PutInPlace(storage::Files& files, const NewNode& node) {
  REGENT_RETURN_IF_ERROR(files.Rename(layout::MemberFolder(StagingOf(node)), layout::MemberFolder(node.data_dir)));
  REGENT_RETURN_IF_ERROR(files.SyncFolder(StagingOf(node)));
  REGENT_RETURN_IF_ERROR(files.SyncFolder(node.data_dir));
  if (!node.wal_dir.empty()) REGENT_RETURN_IF_ERROR(RemoveTree(files, node.wal_dir + "/" + kStagingPlace));
  return RemoveTree(files, StagingOf(node));
}

}  // namespace regent::server
