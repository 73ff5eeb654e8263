// The interface between the store and its ordered key-value rows: RocksDB in production (rocks_engine.h), an ordered
// map in tests and in the simulation (memory_engine.h).
//
// Every engine guarantees:
//  * A batch is atomic, and batches become durable in the order in which they were written. After a crash, the engine
//    holds a prefix of them. A batch is certainly durable once a later Flush has returned; the engine may also flush on
//    its own.
//  * An iterator sees the rows as they were when it was created; later writes do not affect it.
//  * Rows are ordered bytewise, as unsigned bytes.
//  * A failed read or write, and a checksum mismatch, end the process: the store never guesses.
//
// Threads: only the owner of the state machine calls Write; any thread may call the rest. An iterator is
// used by the thread that created it, and is destroyed before the engine.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace regent::storage {

// Puts and deletes, in order; a later operation on a row wins. All bytes share one buffer, so an operation needs no
// allocation of its own.
class Batch {
 public:
  struct Operation {
    bool put = false;  // false: a delete
    std::string_view row;
    std::string_view value;
  };

  void Put(std::string_view row, std::string_view value) { Add(true, row, value); }
  void Delete(std::string_view row) { Add(false, row, {}); }

  // Appends the operations of `other`.
  void Append(const Batch& other);
  void Clear();

  bool empty() const { return entries_.empty(); }
  size_t count() const { return entries_.size(); }
  size_t size_bytes() const { return bytes_.size() + entries_.size() * sizeof(Entry); }
  // The views are valid until the batch changes.
  Operation at(size_t position) const;

 private:
  struct Entry {
    size_t offset = 0;
    uint32_t row_bytes = 0;
    uint32_t value_bytes = 0;
    bool put = false;
  };
  void Add(bool put, std::string_view row, std::string_view value);

  std::string bytes_;
  std::vector<Entry> entries_;
};

using RowValues = std::vector<std::optional<std::string>>;  // nullopt: the row does not exist

class RowIterator {
 public:
  virtual ~RowIterator() = default;
  // Moves to the first row at or after `row`.
  virtual void Seek(std::string_view row) = 0;
  // REQUIRES: Valid().
  virtual void Next() = 0;
  virtual bool Valid() const = 0;
  // REQUIRES: Valid(). The views are valid until the iterator moves.
  virtual std::string_view row() const = 0;
  virtual std::string_view value() const = 0;
  // For reads that the node can do without: from now on, a failed move sets `error` and leaves the iterator without a
  // position, instead of ending the process.
  virtual void ReportErrorTo(absl::Status& /*error*/) {}
};

// How an iterator will be used. With kOneKey, the engine can consult its bloom filters.
enum class Scope : uint8_t {
  kOneKey,  // only versions of the key of the last Seek (rows of keys.h with the same KeyPrefix); whether other rows
            // show up after them is undefined
  kRange,   // any rows
  kAll,     // a single pass over very many rows, which must not evict others from the caches
  // Like kRange and kAll, but a value that is not empty may be replaced by any other that is not empty.
  kKeys,
  kAllKeys,
};

// The disk space of an engine. Threads: any.
class EngineSpace {
 public:
  struct Use {
    uint64_t file_bytes = 0;
    // The free space that remains after a flush and a compaction. Negative: they do not fit.
    int64_t spare_bytes = 0;
    uint64_t free_bytes = 0;            // on the disk
    uint64_t free_inodes = UINT64_MAX;  // the maximum: the file system has no limit, or does not tell
  };

  static constexpr uint64_t kInodesMin = 16;  // for the files of a flush, a compaction and the log

  virtual ~EngineSpace() = default;
  virtual Use Measure() const = 0;

  // Between these two calls, a full disk is no error: flushes wait for space, and compactions are postponed. Stop is final;
  // it ends waiting flushes and Defragment.
  virtual void Start() = 0;
  virtual void Stop() = 0;
  // Pauses and resumes compactions. Call it about once a second, on a thread that may block.
  virtual void Maintain() = 0;

  // Rewrites files until deleted rows take no space, beside reads and writes. ResourceExhausted: not even the first step
  // fits on the disk.
  [[nodiscard]] virtual absl::Status Defragment() = 0;
};

// Rows that can be read. Threads: any.
class Rows {
 public:
  virtual ~Rows() = default;

  // Returns false if the row does not exist.
  virtual bool Get(std::string_view row, std::string* value) const = 0;

  // Iterates over rows below `upper_bound`. The iterator starts without a position: call Seek first.
  virtual std::unique_ptr<RowIterator> Iterate(std::string upper_bound, Scope scope) const = 0;
};

class Engine : public Rows {
 public:
  // The rows as they are now. Unlike an iterator, the result holds no memory, but it keeps the disk space of rows that are
  // deleted later. It is destroyed before the engine. Null: the engine cannot do that.
  virtual std::unique_ptr<const Rows> Freeze() const { return nullptr; }

  // Like Iterate, but instead of waiting for the disk, the iterator sets `missed`. While that is set, it has no rows.
  virtual std::unique_ptr<RowIterator> IterateCached(std::string upper_bound, Scope scope, bool& /*missed*/) const {
    return Iterate(std::move(upper_bound), scope);
  }

  virtual void Write(const Batch& batch) = 0;

  // Makes everything written so far durable. ResourceExhausted: the disk has too little free space, and nothing was
  // written.
  [[nodiscard]] virtual absl::Status Flush() = 0;

  // The value that the row would have after a crash at this moment.
  virtual std::optional<std::string> GetPersisted(std::string_view row) const = 0;

  // Creates a durable copy in the new folder `directory`, for snapshots, while writes continue. The copy holds
  // everything written before the call and equals the state after a crash at some moment during the call. Returns the
  // values of `rows` in the copy. An engine may answer Unimplemented.
  [[nodiscard]] virtual absl::StatusOr<RowValues> Checkpoint(const std::string& directory,
                                                             const std::vector<std::string>& rows) = 0;

  // Distinguishes this engine from the ones that it replaced on this node, when a snapshot was installed.
  virtual uint64_t generation() const = 0;

  // Null if the engine has no disk.
  virtual EngineSpace* space() { return nullptr; }
};

}  // namespace regent::storage
