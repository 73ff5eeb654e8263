// What a running node finds out that can end its process. The node only reports it: server/startup/start/ending_rules.h decides.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "raft/types.h"

namespace regent::server {

// Why a running node must give up its data, or a part of it.
enum class Damage : uint8_t {
  kStore,       // a scrub has found it, and the cluster can do without this member
  kLog,         // likewise
  kRead,        // of the store has failed. The reader cannot go on
  kUniqueData,  // it contradicts that of the cluster. The node must not answer another request
};

struct Damaged {
  Damage part = Damage::kStore;
  std::string what;
};

// The cluster has removed this member for good.
struct Removed {};

// The cluster has enough copies without this member.
struct BecameSpare {};

// The cluster continued without this member, by `regent recover` (server/healing/history/left_behind.h) or with voters that this member
// does not know (other_histories.h). It has no newer entry, and may join again with an empty data directory, for example through `by`.
struct WasLeftBehind {
  raft::NodeId by;
  bool by_recovery = true;
};

// The cluster knows this member with another data directory, which was lost. The new one lacks the votes and entries that
// the member had acknowledged.
struct Forgot {};

using NodeEvent = std::variant<Damaged, Removed, BecameSpare, WasLeftBehind, Forgot>;

}  // namespace regent::server
