// What a node's replicated state says about another member. The network between members decides with it who may connect.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "raft/types.h"

namespace regent::server {

struct PeerStanding {
  bool removed = false;
  std::optional<raft::LogEnd> continued_without;  // `regent recover` removed it, and continued from this entry
  absl::Status format;                            // an error if it cannot read the cluster's commands
};

}  // namespace regent::server
