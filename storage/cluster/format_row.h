// The format of the commands in the cluster's log, as applied. Without the row it is 1.
//
//   row 'm' 'f' -> format:1 version
//                | 06 "that can finish an interrupted entry, after format " digit " of " version
//
// Releases up to 0.4.0 gave the row the second form while a cluster with a format below 6 applied a large entry, and a crash
// may have left it so. The digit is the format.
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
std::optional<ClusterFormat> ParseFormatRow(std::string_view value);  // nullopt: malformed

// FailedPrecondition, with a text for the operator, if a program that reads formats up to `readable` is too old.
absl::Status CheckReadable(const ClusterFormat& format, uint8_t readable);

}  // namespace regent::storage
