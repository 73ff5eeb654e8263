// Creates the keys of an undo's plan by their places (undo_rules.h), each after the one before is committed, and then checks that
// they stay. The order also holds after an interruption, and if two members run the same job.
//
// Owner: the job's thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/features/undo/live_keys.h"
#include "server/features/undo/undo_plan.h"
#include "storage/archive/replay.h"

namespace regent::server {

// Keys on disk, by a text that precedes them.
class SortedKeys {
 public:
  explicit SortedKeys(const storage::ScratchFile& scratch)
      : rows_(scratch.files, scratch.path, {.run_bytes = 2 << 20, .read_bytes = 2 << 20}) {}

  // REQUIRES: each `order` has the same size.
  absl::Status Add(const std::string& order, const UndoKey& key);
  absl::Status Finish() { return rows_.Finish(); }
  uint64_t count() const { return rows_.count(); }
  absl::Status Visit(const std::string& activity, UndoProgress& progress,
                     absl::FunctionRef<absl::Status(std::string_view order, UndoKey key)> visit) const;

 private:
  storage::SortedRows rows_;
  size_t order_bytes_ = 0;
};

class UndoWriter {
 public:
  UndoWriter(const storage::ScratchFile& scratch, LiveKeys& live, UndoProgress& progress)
      : keys_(scratch), live_(live), progress_(progress) {}

  absl::Status Add(const UndoKey& key, const UndoDecision& decision);
  uint64_t count() const { return keys_.count(); }

  // Both print what has happened. An error: the result is not what the plan has shown.
  absl::Status Create();
  absl::Status Check();  // REQUIRES: Create has succeeded

 private:
  absl::Status Write();
  absl::Status WriteTogether(std::span<const UndoKey> keys);
  absl::Status Observe();

  SortedKeys keys_;
  LiveKeys& live_;
  UndoProgress& progress_;
  std::vector<bool> is_replaceable_;  // for each key that was read
  std::vector<int64_t> created_at_;   // for each key that was tried; 0: it was not created
  KeySample too_large_, overtaken_, vanished_, replaced_;
};

}  // namespace regent::server
