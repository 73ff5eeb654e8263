// The interface for checks that read stored files and verify their checksums, such as the periodic scrub for silent
// corruption. A check works in small steps, so that the caller can pause between them and limit the load on the disk.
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
  // Optional; call it before the first step. `written` has the checksums that the caller computed while it wrote these
  // files. The check need not read a file whose checksum there is the expected one.
  virtual void Know(const FileCrcs& /*written*/) {}
  // Checks the next part, and returns true while there is more to read. DataLoss means that a file is damaged, and
  // names the file. Other errors say nothing about the data.
  virtual absl::StatusOr<bool> Step() = 0;
};

// Runs all steps.
inline absl::Status Finish(FileCheck& check) {
  absl::StatusOr<bool> more = true;
  while (more.ok() && *more) more = check.Step();
  return more.status();
}

}  // namespace regent::storage
