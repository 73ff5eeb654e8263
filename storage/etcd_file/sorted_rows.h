// Sorts any number of rows by their keys, in bounded memory: an external merge sort with one temporary file.
//
//   SortedRows rows(files, path, {});
//   for (...) rows.Add(key, value);                // in any order; no key twice
//   rows.Finish();
//   std::unique_ptr<RowCursor> cursor = rows.Read(RowCursor::Values::kWhole);   // as often as needed
//
// Rows that fit into the memory of one run need no file. Otherwise the file has no name from the start, so the system
// frees its disk space as soon as this object is gone, also after a crash.
//
//   file   = run*
//   run    = header* value*                       the values are in the order of the headers
//   header = key_bytes:v key value_bytes:v        (v: a varint)
//
// The headers are apart from the values, so that a reader which needs only keys and sizes reads little.
//
// Owner: one job at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Reads sorted rows from the first to the last.
class RowCursor {
 public:
  enum class Values : uint8_t { kSizesOnly, kWhole };

  virtual ~RowCursor() = default;
  // Moves to the first or next row. False at the end.
  virtual absl::StatusOr<bool> Next() = 0;
  // The current row. The views are valid until Next. `value` is empty with kSizesOnly.
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  virtual uint64_t value_bytes() const = 0;
};

class SortedRows {
 public:
  struct Options {
    size_t run_bytes = 24 << 20;          // sorted in memory at a time
    size_t read_bytes = 16 << 20;         // the buffers of one cursor, all runs together
    uint64_t free_bytes_min = 512 << 20;  // disk space that stays free for the store, whose compactions must not fail
  };

  // `path`: where the temporary file is created for a moment. Its folder must exist; `files` must outlive this object.
  SortedRows(Files& files, std::string path, const Options& options);
  ~SortedRows();

  // ResourceExhausted if the disk has too little free space.
  [[nodiscard]] absl::Status Add(std::string_view key, std::string_view value);
  [[nodiscard]] absl::Status Finish();

  // REQUIRES: Finish has returned OK. The rows must outlive the cursor.
  std::unique_ptr<RowCursor> Read(RowCursor::Values values) const;

  // Ends the use of the rows, and frees the memory and up to `bytes_max` of disk space. Returns whether more is left, which
  // the destructor would free at once.
  // REQUIRES: there are no cursors.
  bool Free(uint64_t bytes_max);

  uint64_t count() const { return count_; }
  uint64_t file_bytes() const { return file_bytes_; }

 private:
  struct Row {
    size_t offset = 0;  // of the key in bytes_; the value follows
    uint32_t key_bytes = 0;
    uint32_t value_bytes = 0;
  };
  // Positions in the file, or in `bytes_` if there is no file.
  struct Run {
    uint64_t headers = 0;
    uint64_t values = 0;
    uint64_t end = 0;
  };
  class Merge;

  std::string_view KeyOf(const Row& row) const { return std::string_view(bytes_).substr(row.offset, row.key_bytes); }
  void SortRun();
  absl::Status WriteRun();
  absl::Status WritePart(std::string& part, size_t bytes_min);
  absl::Status OpenFile();

  Files& files_;
  const std::string path_;
  const Options options_;
  std::string bytes_;  // keys and values of the current run; after Finish without a file, the only run as in a file
  std::vector<Row> rows_;
  std::vector<Run> runs_;
  std::unique_ptr<File> file_;
  uint64_t file_bytes_ = 0;
  uint64_t count_ = 0;
};

}  // namespace regent::storage
