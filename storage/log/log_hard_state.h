// Term and vote on disk. Two copies in two files of the log's folder ensure that neither a crash nor a single damaged
// place destroys both. A member that forgets its vote could vote twice in one term, which could elect two leaders.
//
//   copy := at 0   magic       u64   "RegntVot"           512 bytes, the rest zero
//           at 8   version     u32   1
//           at 12  checksum    u32   CRC-32C of bytes [0,12) and [16,64)
//           at 16  generation  u64   incremented by each save
//           at 24  cluster     u64   the ids of the owner
//           at 32  node        u64
//           at 40  term        u64
//           at 48  vote        u64
//           at 56  zero        u64
//
// A save writes and syncs the first copy, then writes and syncs the second. At every moment at least one copy is
// intact, and it holds either the last acknowledged state or the one being saved. The valid copy with the higher
// generation is the current one. If a save fails for lack of disk space, the next save starts with the copy that was
// left incomplete.
//
// Owner: the log loop.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "storage/disk/files.h"
#include "storage/log/log_store.h"

namespace regent::storage {

class HardStateFiles {
 public:
  static bool IsName(const std::string& name);

  HardStateFiles(Files& files, std::string directory, LogIdentity identity, LogMutant mutant);

  // Reads both copies without changing them. Errors:
  //   * DataLoss: there is a log, but no valid copy.
  //   * FailedPrecondition: the copies belong to another cluster or member, or have an unknown version.
  // nullopt: there is no log, and the creation of the copies was not completed.
  enum class Log : uint8_t { kMissing, kPresent };
  absl::StatusOr<std::optional<raft::HardState>> Load(Log log);

  // Call after Load and before relying on the state. Syncs both copies and rewrites one that is damaged or outdated.
  // Creates them if there are none; the caller then syncs the folder.
  [[nodiscard]] absl::Status Repair();

  // Durable on return. ResourceExhausted: the disk holds the old state or this one, and the call may be repeated.
  [[nodiscard]] absl::Status Save(const raft::HardState& state);

  // For a log that is in use: rewrites the copies that no longer have the saved state. Returns whether there was one.
  absl::StatusOr<bool> Mend();

  // Describes the damage that Load found; empty if none.
  const std::string& damage() const { return damage_; }

 private:
  static constexpr size_t kCopies = 2;

  struct Copy {
    std::unique_ptr<File> file;  // null if the file does not exist
    uint64_t generation = 0;     // 0: invalid or unknown
  };

  absl::StatusOr<std::optional<raft::HardState>> LoadCopy(size_t which, Copy* copy, std::string* damage);
  absl::Status WriteCopy(size_t which, uint64_t generation);
  std::string PathOf(size_t which) const;

  Files& files_;
  const std::string directory_;
  const LogIdentity identity_;
  const LogMutant mutant_;
  std::array<Copy, kCopies> copies_;
  uint64_t generation_ = 0;
  raft::HardState state_;
  std::string damage_;
};

}  // namespace regent::storage
