// A log with three small segments, on a disk that is damaged in one place at a time and then restored. The result of
// each Open is compared with what the log had acknowledged.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/storage/log_workload.h"
#include "tests/support/memory_disk.h"

namespace regent::testing {

struct BatchPlace {
  std::string path;
  uint64_t offset = 0;
  uint64_t bytes = 0;
  bool last_with_entries = false;  // in a log without a mark after its last batch
};

class DamagedLog {
 public:
  // How the log ended. kMarked: with a mark, which proves that everything before it was durable. The others: the
  // process was killed before it wrote the mark; the last batch takes several sectors (kUnmarked) or one
  // (kUnmarkedSmall).
  enum class End { kMarked, kUnmarked, kUnmarkedSmall };

  explicit DamagedLog(End end, storage::LogMutant mutant = storage::LogMutant::kNone);

  struct Outcome {
    bool data_loss = false;
    std::string message;
    std::string silent;         // what is wrong although Open succeeded
    bool last_missing = false;  // Open succeeded without the last batch
    uint64_t torn_bytes = 0;    // reported as a torn tail
    bool repaired = false;      // Open reported a repair in its notes
  };

  // Overwrites this place with `bytes`, opens the log, and restores the disk.
  Outcome OpenWith(const std::string& path, uint64_t offset, std::string_view bytes);

  // The same with the file cut to this size; nullopt: without the file.
  Outcome OpenCut(const std::string& path, std::optional<uint64_t> bytes);

  const std::vector<BatchPlace>& batches() const { return batches_; }
  std::vector<std::string> paths() { return SegmentPaths(*disk_); }
  std::string Content(const std::string& path) { return disk_->Content(path); }
  bool unchanged() const { return disk_->Hash() == hash_; }
  const BatchPlace* BatchAt(const std::string& path, uint64_t offset) const;

 private:
  Outcome Open();
  std::unique_ptr<MemoryDisk> Pristine();
  void Finish(storage::LogStore& log, End end);
  void FindBatches();

  storage::LogOptions options_;
  std::unique_ptr<MemoryDisk> disk_;
  std::unique_ptr<MemoryDisk> pristine_;
  uint64_t hash_ = 0;
  LogModel model_;
  std::optional<LogModel> model_before_last_;
  std::vector<BatchPlace> batches_;
};

}  // namespace regent::testing
