// Reads versions as of any position in the history. The newest version of a key comes first, so the first row of the
// key at or before the position is the one that counts; later rows are ignored. This also makes a partially applied
// entry harmless after a crash: its rows are above every position that is read.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/mvcc/row_source.h"

namespace regent::storage {

// For the quota, a version weighs as much as its key, its stored value and this overhead.
inline constexpr int64_t kVersionOverheadBytes = 64;
inline int64_t VersionWeight(size_t key_bytes, size_t rest_bytes) {
  return static_cast<int64_t>(key_bytes + rest_bytes) + kVersionOverheadBytes;
}

struct Version {
  Position position;
  std::string rest;  // fields 2 to 6 of the KeyValue; empty: the key is deleted
};

// The newest version of `key` at or before `through`, which may be a tombstone.
absl::StatusOr<std::optional<Version>> FindVersion(const RowSource& rows, std::string_view key, Position through);
// The same, with an existing iterator of Scope::kOneKey. Creating an iterator costs as much as a seek.
std::optional<Version> FindVersion(RowIterator& row, std::string_view key, Position through);

// Iterates in ascending order over the keys that have a version at or before `through`, and returns the newest such
// version of each.
class VersionCursor {
 public:
  // Starts at the row `from` and ends where `rows` ends.
  VersionCursor(std::unique_ptr<RowIterator> rows, std::string_view from, Position through);

  // Moves to the first or next key; false at the end.
  bool Next();

  bool live() const { return !rest().empty(); }
  Position position() const { return position_; }
  std::string_view rest() const { return rows_->value(); }
  std::string_view key();  // valid until Next

 private:
  bool ExpectsLargeValues();
  void Step();

  std::unique_ptr<RowIterator> rows_;
  Position through_;
  std::string prefix_;  // of the current row
  bool given_ = false;  // the key of prefix_ has been returned
  int steps_ = 0;       // rows skipped since the last key or seek
  bool has_passed_large_value_ = false;
  Position position_;
  std::string key_;
};

// The keys from `key` on whose rows are below the row `end`. `end` is VersionRowsEnd(range_end), or KeyPrefix(key) of
// the first key after the span.
struct KeySpan {
  std::string_view key;
  std::string end;
};

absl::StatusOr<VersionCursor> OpenCursor(const RowSource& rows, KeySpan span, Position through,
                                         Scope scope = Scope::kRange);

// Counts the live keys of the span by iterating over them.
absl::StatusOr<int64_t> WalkCount(const RowSource& rows, KeySpan span, Position through);

}  // namespace regent::storage
