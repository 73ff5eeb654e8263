// Parses durations in the format of etcd's flags, which is Go's: "300ms", "1.5h", "2h45m", "0". api::DurationText
// formats them.
#pragma once

#include <chrono>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

absl::StatusOr<std::chrono::nanoseconds> ParseDuration(std::string_view text);

// For durations that only Regent has, such as --ttl. It also has days of 24 hours: "30d", "1d12h".
absl::StatusOr<std::chrono::nanoseconds> ParseOwnDuration(std::string_view text);

}  // namespace regent::server
