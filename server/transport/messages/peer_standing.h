// What a node's replicated state says about a *peer*, another member that wants to connect. The transport between
// members has no access to the store, so it asks the node for these facts, and uses them to accept or refuse the
// connection.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "raft/types.h"

namespace regent::server {

struct PeerStanding {
  bool removed = false;  // the cluster has removed the peer
  // Set if `regent recover`, which lets one member continue alone, removed the peer: the entry from which the cluster
  // continued.
  std::optional<raft::LogEnd> continued_without;
  absl::Status format;   // an error if the peer's version cannot read the commands in the cluster's log
  bool retired = false;  // the peer was removed, but may join again with its key pair
  // Accept the peer even if its data directory has gone back in time, as after a reset to an old disk image. The peer
  // may be needed for the next election (server/healing/history/history_guard.h).
  bool may_be_outdated = false;
  bool spare = false;  // the peer was removed as a member, and continues as a spare: a node without data
};

}  // namespace regent::server
