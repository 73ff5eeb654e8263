// The events that can force a running node to exit or restart, such as damaged data or its removal from the cluster.
// The part of the node that detects an event only reports it, through NodeOptions::on_event. One function
// (server/startup/start/ending_rules.h) then decides whether and how the process exits.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "raft/types.h"

namespace regent::server {

// Why a running node must give up its data, or a part of it.
enum class Damage : uint8_t {
  kStore,       // a scrub (background check) has found a damaged store, and the cluster can do without this member
  kLog,         // a scrub has found a damaged log, and the cluster can do without this member
  kRead,        // a read of the store has failed, and the reader cannot continue
  kUniqueData,  // the node's data contradicts that of the cluster. The node must not answer another request
};

struct Damaged {
  Damage part = Damage::kStore;
  std::string what;  // a description for operators
};

// The cluster has removed this member for good.
struct Removed {};

// The cluster has enough copies of the data without this member, which is now a spare: a node without data.
struct BecameSpare {};

// The cluster has continued without this member: after `regent recover` on another member
// (server/healing/history/left_behind.h), or with voters that this member does not know
// (server/healing/history/other_histories.h). This member has no entry that the cluster lacks, so it may join again
// with an empty data directory.
struct WasLeftBehind {
  raft::NodeId by;          // the node that has said so, through which this member can join
  bool by_recovery = true;  // false: the cluster has continued with unknown voters
};

// This member has lost its data directory, and has started with a new one under its old ID. It has thus forgotten its
// votes and the entries that it had acknowledged.
struct Forgot {};

using NodeEvent = std::variant<Damaged, Removed, BecameSpare, WasLeftBehind, Forgot>;

}  // namespace regent::server
