// The data directory of a node: its owner, and the lock that admits one process at a time. layout.h lists its names.
//
//   identity      := "regent data folder\n" "format " ("1" | "2" | "3") "\n" fact* checksum
//   fact          := name " " value "\n"        cluster, node and incarnation (16 hex digits), name (no line break),
//                                               complete (0 or 1), restored (1; otherwise missing),
//                                               origin (16 hex digits; always in format 2, never in format 1)
//   store-current := "store-" 16 hex digits "\n" checksum
//   removed       := "regent removed\n" ("key " 64 hex digits "\n")* checksum
//   checksum      see checked_file.h
//
// The first start of a node:
//   1. Open finds no identity.
//   2. Claim writes the identity, marked incomplete.
//   3. The caller creates the log and the store.
//   4. Complete marks the directory as complete.
// After a crash in between, the next start claims the incomplete directory again, with the ids that it finds there. In
// a complete directory, a missing log or store is an error: starting with an empty one would forget votes and
// acknowledged writes.
//
// Owner: the code that starts the node, then the apply loop (SwitchStore, RaiseFormat).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/disk/etcd_guard.h"
#include "storage/disk/files.h"
#include "storage/disk/layout.h"
#include "storage/disk/log_identity.h"

namespace regent::storage {

// The facts that a restart needs before it reads anything else.
struct NodeFacts {
  LogIdentity identity;
  std::string name;  // of the member
  // A random number that identifies this directory. If the directory is lost and created again, the number differs,
  // even with the same ids. 0: the directory was created by a version without incarnations.
  uint64_t incarnation = 0;
  // The data comes from a backup, a snapshot file or an etcd. Members of the former cluster may have the same ids.
  bool restored = false;
  // Tells a restored cluster from others with the same ids. All its members have it, also those that join later. 0: the
  // cluster began empty, or was restored by a version without origins.
  uint64_t origin = 0;
  bool operator==(const NodeFacts&) const = default;
};

struct DataFolderOptions {
  std::string data_dir;
  std::string wal_dir;  // empty: <data-dir>/member/wal
  // Called while another process holds the lock, with a text that names the lock file and its holder. It pauses for a
  // moment. Open then tries again if it returned true, and gives up if false. Null: Open does not wait.
  std::function<bool(const std::string& lock)> wait = nullptr;
  bool is_aside = false;  // only for OpenToLook: `data_dir` is a member-ID that MoveAside has made
};

class DataFolder {
 public:
  // Takes the lock, creates missing directories and reads the identity. Errors:
  //   * FailedPrecondition, with a sentence for the operator: another process holds the lock, the directory belongs to
  //     etcd or to other software, its format is unknown, or the identity or the log is missing.
  //   * DataLoss: the identity is damaged, store-current is damaged or missing, or the store is missing.
  static absl::StatusOr<std::unique_ptr<DataFolder>> Open(Files& files, DataFolderOptions options);

  // The parts of Open, for a caller that decides between them. Only TakeLocks changes the disk. After an error of Read,
  // facts() is set if the identity was readable.
  DataFolder(Files& files, DataFolderOptions options);
  [[nodiscard]] absl::Status RefuseForeign();
  [[nodiscard]] absl::Status TakeLocks();
  [[nodiscard]] absl::Status Read();
  // Finds the store even if Read has stopped at the identity.
  [[nodiscard]] absl::Status ReadStorePointer();

  // Opens the directory of a node that is not running, or a copy of one, for inspection. Creates nothing, provided that
  // `files` is read-only. Damage to the small files is added to `damage`; the rest can still be inspected.
  static absl::StatusOr<std::unique_ptr<DataFolder>> OpenToLook(Files& files, DataFolderOptions options,
                                                                std::vector<std::string>* damage);

  // The owner, as recorded by Claim; nullopt for a new directory.
  const std::optional<NodeFacts>& facts() const { return facts_; }
  bool complete() const { return complete_; }
  // Whether Read found data without an identity.
  bool has_lost_identity() const { return has_lost_identity_; }
  // Whether Open found out which store is current.
  bool has_store() const { return store_known_; }
  // Whether Read found the identity and the log, but no store.
  bool has_lost_store() const { return has_lost_store_; }
  // The names in <data-dir> that Regent does not use. In a new directory, they suggest that --data-dir is wrong.
  absl::StatusOr<std::vector<std::string>> UnknownNames() const;

  // Records this member as the owner. FailedPrecondition if the directory belongs to another member, or has an
  // identity that Read has not seen.
  [[nodiscard]] absl::Status Claim(const NodeFacts& facts);
  // Marks the directory as complete. REQUIRES: the log and the store exist.
  [[nodiscard]] absl::Status Complete();
  // Gives the directory of an earlier release the newest format. REQUIRES: Claim.
  [[nodiscard]] absl::Status RaiseFormat();

  // The request to continue the cluster alone (server/startup/start/forced_cluster.h). It is durable on return. Remove it when
  // everything that it asks for is durable. `voters`: how many of them respond.
  [[nodiscard]] absl::Status RequestRecovery(int64_t unix_seconds, size_t voters = 0);
  size_t VotersAtRecoveryRequest();  // 0: unknown
  // When it was requested; nullopt: it was not.
  absl::StatusOr<std::optional<int64_t>> RecoveryRequested();
  [[nodiscard]] absl::Status RemoveRecoveryRequest();

  // Records that this process ends because the cluster has removed the member. `keys`: the keys of the cluster's members
  // (api::Member::key). `regent join` may then replace the data if one of them has issued the token.
  [[nodiscard]] absl::Status RecordRemoval(const std::vector<std::string>& keys);
  // The keys of RecordRemoval; nullopt: there is no such record.
  absl::StatusOr<std::optional<std::vector<std::string>>> RemovedBy();
  // For the next start, which finds out again whether the member was removed.
  [[nodiscard]] absl::Status ForgetRemoval();

  // Renames the directory of a member that will never run again, and returns its new name, <data-dir>/member-ID. The
  // files in --wal-dir move to <wal-dir>/member-ID. After a crash, or an error, it can be repeated. If the identity is
  // unreadable, ID is a small number. This object is of no use afterwards. REQUIRES: it holds the locks.
  enum class Log : uint8_t { kExpected, kMayBeLost };
  absl::StatusOr<std::string> MoveAside(Log log = Log::kExpected);

  DataPlaces places() const { return {.data = data_dir_, .wal = wal_path_}; }
  const std::string& wal_path() const { return wal_path_; }
  std::string snap_path() const { return layout::SnapshotFolder(data_dir_); }
  std::string reserve_path() const { return layout::In(member_, layout::kReserve); }
  std::string applied_path() const { return layout::In(member_, layout::kApplied); }
  std::string store_path() const { return StorePath(store_generation_); }
  std::string next_store_path() const { return StorePath(store_generation_ + 1); }
  uint64_t store_generation() const { return store_generation_; }

  // Makes the next store the current one; durable on return. REQUIRES: the next store is complete and synced.
  [[nodiscard]] absl::Status SwitchStore();
  // Removes every store except the current one. REQUIRES: nothing reads them.
  [[nodiscard]] absl::Status RemoveOldStores();
  // Writes the identity and store-current again if they are missing or damaged. Returns the names of these files.
  absl::StatusOr<std::vector<std::string>> Mend();

 private:
  absl::Status RefuseLostIdentity();
  absl::Status TakeLock(const std::string& folder, const std::string& advice, std::unique_ptr<FileLock>* lock);
  absl::Status ReadIdentity();
  absl::Status CheckLog();
  absl::Status CheckParts();
  absl::Status MoveLogAside(const std::string& to);
  absl::Status WriteIdentity();
  std::string IdentityLines() const;
  absl::Status Replace(const std::string& name, const std::string& lines);
  absl::StatusOr<std::optional<std::string>> ReadChecked(const std::string& name);
  std::string StorePath(uint64_t generation) const;

  Files& files_;
  const DataFolderOptions options_;
  const std::string data_dir_;  // without a trailing slash
  const std::string member_;    // <data-dir>/member
  const std::string wal_path_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<FileLock> wal_lock_;  // only with --wal-dir
  std::optional<NodeFacts> facts_;
  bool complete_ = false;
  bool has_former_format_ = false;
  bool has_lost_identity_ = false;
  bool has_lost_store_ = false;
  bool store_known_ = false;
  uint64_t store_generation_ = 1;
};

}  // namespace regent::storage
