// The source of the rows for a read, and the check that they are still complete.
//
// A reader on another thread races with the purge. This order of steps is safe:
//   1. The reader creates an iterator, which sees a fixed state of the rows.
//   2. Then it loads the compacted revision. A compaction raises that revision before the purge deletes the first row.
//      So if rows may be missing from the iterator, the reader finds its revision compacted and returns ErrCompacted.
//
// The apply loop runs the purge itself and does not need this check. It reads the engine's rows merged with those of
// the current batch.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/engine/keys.h"

namespace regent::storage {

// The version and event rows of an unwritten batch, in order. Apply never deletes such rows, so the overlay only adds
// rows to those of the engine.
class Overlay {
 public:
  explicit Overlay(const Batch& batch) : batch_(batch) {}

  // Adds the operations that the batch has received since the last call. REQUIRES: no iterator over the overlay exists.
  void Update();
  void Clear();  // call it after writing or dropping the batch

  bool Get(std::string_view row, std::string* value) const;
  bool empty() const { return rows_.empty(); }

  // Iterates over the rows of `below` and of this overlay, in order.
  std::unique_ptr<RowIterator> Merge(std::unique_ptr<RowIterator> below, std::string upper_bound) const;

 private:
  class Iterator;

  const Batch& batch_;
  size_t taken_ = 0;                                 // number of operations of the batch already in rows_
  std::map<std::string, size_t, std::less<>> rows_;  // row → position of its operation in the batch
};

class RowSource {
 public:
  // For the apply loop.
  explicit RowSource(const Engine& engine, const Overlay* overlay = nullptr) : engine_(&engine), overlay_(overlay) {}

  // For a reader at `revision` on another thread. With `missed`, its iterators are those of Engine::IterateCached.
  RowSource(const Engine& engine, const std::atomic<int64_t>& compacted, int64_t revision, bool* missed = nullptr)
      : engine_(&engine), compacted_(&compacted), revision_(revision), missed_(missed) {}

  // ErrCompacted if the revision has been compacted.
  absl::StatusOr<std::unique_ptr<RowIterator>> Iterate(std::string upper_bound, Scope scope) const;
  bool Get(std::string_view row, std::string* value) const;
  // ErrNotCached if an iterator has ended early. StoreView discards the result of such a read in any case. Call this before
  // the end of an iterator leads to anything else: a CHECK, another error, or an entry in a cache.
  absl::Status CheckNoMiss() const;

 private:
  const Engine* engine_;
  const Overlay* overlay_ = nullptr;
  const std::atomic<int64_t>* compacted_ = nullptr;
  int64_t revision_ = 0;
  bool* missed_ = nullptr;
};

}  // namespace regent::storage
