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
  bool retired = false;                           // it was removed, and may join again with its key
  // If its data directory is an older copy, it may be needed for the next election, and knows how to take part
  // (server/healing/history/history_guard.h).
  bool may_be_outdated = false;
  bool spare = false;  // it was removed, and goes on without data
};

}  // namespace regent::server
