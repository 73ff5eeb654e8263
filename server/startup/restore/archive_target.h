// Parses the options that choose a state of an archive: --time, --revision and --timeline. All functions are pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// Unix seconds, from RFC 3339 with a zone ("2026-01-02T03:04:05Z", "2026-01-02 04:04 +01:00"), from "@1767323045", or from a
// duration before `now` ("10m ago", "1h30m", "2 days ago"). InvalidArgument shows these forms.
absl::StatusOr<int64_t> ParsePointInTime(std::string_view text, int64_t now);

// `name` has no dashes.
bool IsTargetOption(std::string_view name);
// REQUIRES: IsTargetOption(name). InvalidArgument names the option.
absl::Status SetTargetOption(std::string_view name, std::string_view value, int64_t now,
                             storage::RestoreTarget& target);

}  // namespace regent::server
