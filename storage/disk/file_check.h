// Reads stored data and verifies its checksums, in steps, so that the caller can pause between them.
//
// Threads: any, one call at a time.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace regent::storage {

using FileCrcs = std::map<std::string, uint32_t>;  // the CRC-32C of whole files, by their names

class FileCheck {
 public:
  virtual ~FileCheck() = default;
  // Before the first step. These files have just been written, so they need not be read if that is their right checksum.
  virtual void Know(const FileCrcs& /*written*/) {}
  // Returns true while there is more to read. DataLoss, with the name of the file: it is damaged. Other errors say nothing
  // about the data.
  virtual absl::StatusOr<bool> Step() = 0;
};

// Runs all steps.
inline absl::Status Finish(FileCheck& check) {
  absl::StatusOr<bool> more = true;
  while (more.ok() && *more) more = check.Step();
  return more.status();
}

}  // namespace regent::storage
