// Identifies the cluster and the node to which a Raft log belongs. The data directory's identity file and all files of
// the log carry these IDs. So a log of another cluster or node, as after a mix-up of disks, is refused instead of
// replayed.
#pragma once

#include <cstdint>

namespace regent::storage {

struct LogIdentity {
  uint64_t cluster_id = 0;
  uint64_t node_id = 0;
  bool operator==(const LogIdentity&) const = default;
};

}  // namespace regent::storage
