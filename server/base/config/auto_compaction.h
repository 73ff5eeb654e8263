// Parses --auto-compaction-mode and --auto-compaction-retention with etcd's rules. A bare number means hours in
// periodic mode and revisions in revision mode. Any other value is a duration such as "5m"; in revision mode its
// nanoseconds count as revisions, as in etcd. A negative duration is an error; etcd accepts it and then compacts
// without pause.
#pragma once

#include <chrono>
#include <cstdint>

#include "absl/status/statusor.h"
#include "server/base/config/settings.h"

namespace regent::server {

// At most one of the two is set. If neither is, automatic compaction is off.
struct AutoCompaction {
  std::chrono::nanoseconds period{0};  // keep the history of this period
  int64_t revisions = 0;               // keep this many revisions
};

absl::StatusOr<AutoCompaction> ParseAutoCompaction(const Settings& settings);

}  // namespace regent::server
