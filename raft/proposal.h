// Requests to a leader, and their immediate results.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "raft/types.h"

namespace regent::raft {

struct Proposed {
  Term term;
  Index index;  // of the (last) entry; a later leader may still overwrite it
};

struct Refused {
  enum class Reason : uint8_t {
    kNotLeader,     // forward to `leader`, unless it is kNobody
    kFull,          // uncommitted_bytes_max reached: retry when entries have been committed
    kTransferring,  // a leadership transfer is in progress: retry at the next leader
    // Only for configuration changes and transfers:
    kPending,        // an earlier change, or the first entry of the term, is not committed yet
    kConflict,       // the configuration is no longer the one that the change was based on
    kInvalid,        // the target is not a valid configuration, or breaks the rule for pacts
    kBadTransferee,  // not a voter, or this node itself
  };
  Reason reason = Reason::kNotLeader;
  NodeId leader;
};

using ProposeResult = std::variant<Proposed, Refused>;

// Changes the configuration at `expected` to `target`, which lists voters and learners (compare and set).
struct ConfigurationChange {
  Configuration target;
  Index expected;       // Core::configuration_index() when the change was decided
  std::string context;  // for the state machine; stored in the first entry of the change
};

// What a leader knows about another node.
struct PeerStatus {
  NodeId id;
  Index match;                  // acknowledged as durable on that node
  bool recently_heard = false;  // since the last check for a quorum (check_quorum)
  bool needs_snapshot = false;
};

}  // namespace regent::raft
