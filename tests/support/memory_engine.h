// An engine in memory, for tests, for the simulator and for builds without RocksDB: an ordered map that loses unflushed
// batches. It is deterministic: only Flush, FlushBatches and Checkpoint make batches durable.
//
// To simulate a crash, destroy the engine and open another one on the same MemoryDisk.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/files.h"
#include "storage/engine/engine.h"

namespace regent::storage {

// The durable rows, which survive a crash. Used by one engine at a time.
struct MemoryDisk {
  std::map<std::string, std::string, std::less<>> rows;
};

// Threads: as the Engine interface requires; one mutex protects everything.
class MemoryEngine : public Engine {
 public:
  // Checkpoints are written to `files`, which must outlive the engine. Null: the engine cannot make checkpoints.
  explicit MemoryEngine(std::shared_ptr<MemoryDisk> disk, uint64_t generation = 1, Files* files = nullptr);
  ~MemoryEngine() override;

  bool Get(std::string_view row, std::string* value) const override;
  std::unique_ptr<RowIterator> Iterate(std::string upper_bound, Scope scope) const override;
  std::unique_ptr<const Rows> Freeze() const override;
  void Write(const Batch& batch) override;
  [[nodiscard]] absl::Status Flush() override;
  std::optional<std::string> GetPersisted(std::string_view row) const override;
  [[nodiscard]] absl::StatusOr<RowValues> Checkpoint(const std::string& directory,
                                                     const std::vector<std::string>& rows) override;
  uint64_t generation() const override { return generation_; }

  // Loads the result of Checkpoint as the disk of another engine.
  static absl::StatusOr<std::shared_ptr<MemoryDisk>> LoadCheckpoint(Files& files, const std::string& directory);

  // Makes the `count` oldest batches durable that are not yet. Tests use it for crashes between two batches.
  void FlushBatches(size_t count);
  size_t unflushed_batches() const;

 private:
  class Iterator;
  class Frozen;
  // One state of a row; nullopt: deleted. A state is kept while an iterator may still see it.
  struct State {
    uint64_t sequence = 0;
    std::optional<std::string> value;
  };
  using States = std::deque<State>;  // oldest first

  void Set(std::string_view row, std::optional<std::string> value);
  void FlushOldest();

  const std::shared_ptr<MemoryDisk> disk_;
  const uint64_t generation_;
  Files* const files_;
  mutable std::mutex mutex_;  // guards everything below and *disk_
  std::map<std::string, States, std::less<>> rows_;
  uint64_t sequence_ = 0;                         // counts batches
  mutable std::map<uint64_t, size_t> iterators_;  // sequence → number of iterators that read at it
  std::deque<Batch> unflushed_;
};

}  // namespace regent::storage
