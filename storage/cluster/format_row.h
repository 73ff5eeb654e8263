// The format of the commands in the cluster's log, as applied. Without the row it is 1.
//
//   row 'm' 'f' -> format:1 version
//                | 06 "that can finish an interrupted entry, after format " digit " of " version
//
// Programs that read only formats below 6 do not restore the lease links of an unfinished entry (storage/mvcc/mvcc.h). In a
// cluster that may still have such programs, the row takes the second form while the store has such links. They refuse it as
// format 6, whereas this program reads the digit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace regent::storage {

struct ClusterFormat {
  uint8_t number = 1;
  std::string version;  // the version of Regent that raised the cluster to this format; older ones may not read it
};

std::string EncodeFormatRow(const ClusterFormat& format);
std::string EncodeUnfinishedFormatRow(const ClusterFormat& format);  // the second form. REQUIRES: format.number < 6
bool IsUnfinishedFormatRow(std::string_view value);
std::optional<ClusterFormat> ParseFormatRow(std::string_view value);  // nullopt: malformed

// FailedPrecondition, with a text for the operator, if a program that reads formats up to `readable` is too old.
absl::Status CheckReadable(const ClusterFormat& format, uint8_t readable);

}  // namespace regent::storage
