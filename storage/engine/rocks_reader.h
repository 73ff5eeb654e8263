// Reads the rows of a store that no node has open, for inspection. It never changes, creates or removes a file of the
// store. Damage is reported as an error and does not end the process.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace regent::storage {

class RocksReader {
 public:
  // DataLoss if the store cannot be opened; the message names the damaged table file if there is one.
  static absl::StatusOr<std::unique_ptr<RocksReader>> Open(const std::string& directory);
  virtual ~RocksReader() = default;

  // Visits all rows in order, with memory for a few blocks. DataLoss at the first damaged block, or at the end if
  // keys are missing. Stops at the first error that `on_row` returns, and returns it.
  [[nodiscard]] virtual absl::Status ForEach(
      absl::FunctionRef<absl::Status(std::string_view row, std::string_view value)> on_row) = 0;

  // Reads every block of every file, including blocks that ForEach does not need.
  [[nodiscard]] virtual absl::Status VerifyChecksums() = 0;

  virtual uint64_t files() const = 0;
  virtual uint64_t bytes() const = 0;  // total size of these files
};

}  // namespace regent::storage
