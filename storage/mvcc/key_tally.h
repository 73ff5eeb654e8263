// Checks a scan of the whole store against the counted keys (key_counts.h), so that a snapshot or a restore cannot
// succeed with a part of the data, whatever the engine reports.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "storage/engine/rocks_reader.h"

namespace regent::storage {

class KeyTally {
 public:
  // Takes the counters, the count rows and the version rows of one state, in order. Ignores other rows.
  void Add(std::string_view row, std::string_view value);

  // DataLoss if the live keys among the versions differ from the sum of the counts.
  [[nodiscard]] absl::Status Check() const;

 private:
  int64_t revision_ = 0;  // versions above it belong to an incomplete entry
  int64_t counted_ = 0;
  int64_t found_ = 0;
  std::string prefix_;  // of the last key whose newest version was seen
};

// RocksReader::ForEach, with this check at the end.
absl::Status ForEachTallied(RocksReader& store,
                            absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)> on_row);

}  // namespace regent::storage
