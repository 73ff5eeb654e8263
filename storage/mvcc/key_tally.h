// An end-to-end check that a scan of the whole store has seen every key. If the engine skipped rows without reporting
// an error, a snapshot or a restore would succeed with only a part of the data. The store keeps separate counts of its
// live keys (key_counts.h), so the tally compares their sum with the live keys that the scan finds.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "storage/engine/rocks_reader.h"

namespace regent::storage {

class KeyTally {
 public:
  // Call it for each row of one consistent state of the store, in ascending order. It uses the row with the current
  // revision, the rows with the counts, and the rows with the versions of keys, and ignores all others.
  void Add(std::string_view row, std::string_view value);

  // Call it after the last row. DataLoss if the number of live keys that were found differs from the sum of the counts.
  [[nodiscard]] absl::Status Check() const;

 private:
  int64_t revision_ = 0;  // versions above it belong to an incomplete entry
  int64_t counted_ = 0;
  int64_t found_ = 0;
  std::string prefix_;  // the row prefix of the last key whose newest version was seen
};

// Calls `on_row` for every row, as RocksReader::ForEach does, and returns the result of a KeyTally at the end.
absl::Status ForEachTallied(RocksReader& store,
                            absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)> on_row);

}  // namespace regent::storage
