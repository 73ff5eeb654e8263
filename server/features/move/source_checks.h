// Decides whether etcd or kine can be the source of a move. The functions block, and change nothing there. An error tells the
// operator what to do.
#pragma once

#include <memory>

#include "server/features/move/move_job.h"

namespace regent::server {

struct IdentifiedSource {
  storage::MoveSource source;  // with its cluster ID and version
  int64_t used_bytes = 0;
};

// All URLs must lead to voters of one cluster that is not this one, and that grants root's rights. Or all lead to kine.
absl::StatusOr<IdentifiedSource> IdentifySource(MoveJob& job, const std::shared_ptr<SourceLink>& link);

// For `regent move start`, also a repeated one. Returns `given` with its cluster ID and version.
absl::StatusOr<storage::MoveSource> CheckSource(MoveJob& job, storage::MoveSource given, int64_t quota_bytes);

}  // namespace regent::server
