// An in-memory disk for crash and fault tests. It knows for every byte and every file name whether it was synced, and
// can produce every state that a crash could leave behind. It also counts calls, makes them fail on request, and has a
// capacity.
//
// The model:
//   - A write becomes unsynced pieces of one 512-byte sector each. A sector is written completely or not at all.
//     SyncData makes the pieces of the file durable.
//   - Changes of file names become durable with a SyncFolder of their folder. A crash keeps a prefix of the unsynced
//     changes, as a journal does.
//   - Creating and removing a folder is durable at once. Moving a folder becomes durable with a SyncFolder of the old
//     or the new parent folder.
//   - After a failed sync, the unsynced pieces stay unsynced forever. Later syncs return OK but do not write them, like
//     a kernel that has marked its dirty pages clean.
//
// Copies are cheap: blocks are shared until they are written, and a block of zeroes takes no memory. Deterministic,
// without randomness of its own. For use by one thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/files.h"

namespace regent::testing {

inline constexpr uint64_t kDiskSectorBytes = 512;

// The content of a file.
class BlockContent {
 public:
  uint64_t size() const { return size_; }
  size_t Read(uint64_t offset, char* buffer, size_t size) const;
  void Write(uint64_t offset, std::string_view bytes);
  void Resize(uint64_t size);
  std::string ToString() const;

 private:
  static constexpr uint64_t kBlockBytes = 4096;
  using Block = std::array<char, kBlockBytes>;

  uint64_t size_ = 0;
  std::vector<std::shared_ptr<Block>> blocks_;  // null: zeroes
};

enum class DiskCall : uint8_t { kCreate, kRead, kWrite, kTruncate, kSync, kRename, kRemove, kFolder, kSyncFolder };

enum class DiskFault : uint8_t {
  kIoError,     // the call has no effect and returns Internal
  kNoSpace,     // the call has no effect and returns ResourceExhausted
  kShortWrite,  // writes the first half and returns ResourceExhausted; other calls: like kNoSpace
};

// One change that a crash may lose.
struct UnsyncedPiece {
  std::string path;     // of the file; for a change of names, of the folder
  bool names = false;   // a change of names: survives only if earlier ones in the folder do
  uint64_t call = 0;    // the number of the call that made the change
  uint64_t offset = 0;  // in the file
  uint64_t bytes = 0;
};

class MemoryDisk : public storage::Files {
 public:
  MemoryDisk();
  ~MemoryDisk() override;

  absl::StatusOr<std::unique_ptr<storage::File>> Open(const std::string& path, storage::OpenMode mode) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::StatusOr<bool> Exists(const std::string& path) override;
  absl::Status CreateFolder(const std::string& folder) override;
  absl::Status RemoveEmptyFolder(const std::string& folder) override;
  absl::Status SyncFolder(const std::string& folder) override;
  absl::StatusOr<uint64_t> FreeBytes(const std::string& folder) override;
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override;

  // Called after every call that changes something, with the number of the call (from 1). A crash can be simulated
  // there.
  void set_observer(std::function<void(uint64_t call)> observer) { observer_ = std::move(observer); }

  // Makes `count` calls fail, starting with call number `first`. Calls that change nothing are counted only if
  // set_count_reads(true) was called.
  void FailCalls(uint64_t first, uint64_t count, DiskFault fault);
  void set_count_reads(bool count) { count_reads_ = count; }
  uint64_t calls() const { return calls_; }
  uint64_t calls_of(DiskCall kind) const { return calls_of_[static_cast<size_t>(kind)]; }
  uint64_t faults_injected() const { return faults_injected_; }

  // Total size of all files. A write beyond it is cut short.
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  uint64_t refused_for_space() const { return refused_for_space_; }
  uint64_t bytes_used() const;

  // The changes that a crash could lose now, in the order in which they were made.
  std::vector<UnsyncedPiece> Unsynced() const;

  // The disk after a crash at this moment. `survives` is called for every unsynced piece, in the order of Unsynced.
  std::unique_ptr<MemoryDisk> AfterCrash(const std::function<bool(const UnsyncedPiece&)>& survives) const;

  // A copy of the disk with its unsynced pieces, but without observer, faults and locks: the state that a process finds
  // when it is killed and restarted while the machine keeps running.
  std::unique_ptr<MemoryDisk> AfterKill() const;

  // Reads a file, and damages it without a call (bit rot). Damage is durable at once.
  std::string Content(const std::string& path) const;
  void Damage(const std::string& path, uint64_t offset, std::string_view bytes);

  // Another disk is mounted over this one, so no open file is at its path any more.
  void Cover() { is_covered_ = true; }

  // A hash of all names and contents as a reader sees them.
  uint64_t Hash() const;

 private:
  class OpenFile;
  class HeldLock;

  struct Piece {
    uint64_t call = 0;
    uint64_t offset = 0;
    std::string bytes;
    std::optional<uint64_t> resize;  // a change of size, instead of bytes
    bool lost = false;               // a sync failed: never becomes durable
  };

  struct Node {
    BlockContent now;
    BlockContent durable;
    std::vector<Piece> pieces;
    uint64_t modified = 0;  // the number of the last call that changed it
  };

  using Names = std::map<std::string, std::shared_ptr<Node>>;

  struct NameChange {
    uint64_t call = 0;
    std::string name;
    std::shared_ptr<Node> node;  // null: the name is removed
    std::string name_gone;       // for a rename: the old name, removed in the same step
  };

  struct Folder {
    Names names;
    Names durable_names;
    std::vector<NameChange> changes;
    bool sync_failed = false;  // a sync failed: changes never become durable
  };

  // A move of a folder that is not durable yet.
  struct FolderMove {
    uint64_t call = 0;
    std::string from, to;
  };

  // An unsynced piece and its source: file data, a change of names, or a move of a folder.
  struct Loss {
    UnsyncedPiece piece;
    const FolderMove* move = nullptr;
    const Node* node = nullptr;
    const Piece* data = nullptr;
    const NameChange* change = nullptr;
  };

  std::vector<Loss> Losses() const;
  // Counts the call, and returns an error if it has to fail. `half`: set if half of the write must still be done.
  absl::Status Begin(DiskCall kind, const std::string& path, bool* half = nullptr);
  absl::Status End(absl::Status status);
  Folder* FolderOf(const std::string& path);
  std::shared_ptr<Node> Find(const std::string& path) const;
  void Change(Folder& folder, NameChange change);
  absl::Status RenameFolder(const std::string& from, const std::string& to);
  void MoveTree(const std::string& from, const std::string& to);
  // Makes all moves durable up to the last one for which `concerns` is true.
  void SettleMoves(const std::function<bool(const FolderMove&)>& concerns);
  uint64_t CapacityLeft() const;
  absl::Status WriteNode(Node& node, const std::string& path, uint64_t offset, std::string_view bytes);
  absl::Status ResizeNode(Node& node, const std::string& path, uint64_t size);
  absl::Status SyncNode(Node& node, const std::string& path);

  std::map<std::string, Folder> folders_;  // by path
  std::vector<FolderMove> moves_;          // unsynced, in the order in which they were made
  std::set<std::string> locked_;
  std::function<void(uint64_t)> observer_;
  uint64_t calls_ = 0;
  std::array<uint64_t, 9> calls_of_{};
  bool count_reads_ = false;
  bool is_covered_ = false;
  uint64_t fail_first_ = 0;
  uint64_t fail_count_ = 0;
  DiskFault fault_ = DiskFault::kIoError;
  uint64_t faults_injected_ = 0;
  uint64_t capacity_ = UINT64_MAX;
  uint64_t refused_for_space_ = 0;
};

}  // namespace regent::testing
