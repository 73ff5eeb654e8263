// Parses the command-line options of a point-in-time restore from the archive, the cluster's continuous backup in a
// bucket. --time or --revision chooses the moment. Each time that archiving is started anew, the bucket gets a new
// *timeline*, a separate series of backups. --timeline chooses the timeline to restore from. All functions are pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// Returns Unix seconds. Accepts RFC 3339 with a time zone ("2026-01-02T03:04:05Z", "2026-01-02 04:04 +01:00"), Unix
// seconds ("@1767323045"), or a duration before `now` ("10m ago", "1h30m", "2 days ago"). Any other text gives
// InvalidArgument, with examples of these forms.
absl::StatusOr<int64_t> ParsePointInTime(std::string_view text, int64_t now);

// Whether `name`, without its dashes, is one of the three options.
bool IsTargetOption(std::string_view name);
// Parses `value`, and stores it in `target`. InvalidArgument names the option if the value is malformed, or if both
// --time and --revision are given. REQUIRES: IsTargetOption(name).
absl::Status SetTargetOption(std::string_view name, std::string_view value, int64_t now,
                             storage::RestoreTarget& target);

}  // namespace regent::server
