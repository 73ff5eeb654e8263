// The IDs that the identity file and all files of the log carry.
#pragma once

#include <cstdint>

namespace regent::storage {

// The owner of the log. A log of another cluster or node is refused.
struct LogIdentity {
  uint64_t cluster_id = 0;
  uint64_t node_id = 0;
  bool operator==(const LogIdentity&) const = default;
};

}  // namespace regent::storage
