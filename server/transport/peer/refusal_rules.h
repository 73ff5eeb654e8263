// Decides which peers may connect to a member, and what a member does when a peer refuses it. Raft assumes that an ID
// always stands for the same log and votes, so a member must refuse peers that were removed, or that have the right ID
// but other data. A peer introduces itself with a *hello*, the first message of its connection (hello.h).
//
// The functions are pure. The server and the simulation call them through gatekeeper.h.
#pragma once

#include <cstdint>
#include <optional>

#include "server/transport/messages/peer_standing.h"
#include "server/transport/peer/copies.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/member_keys.h"
#include "server/transport/peer/mutants.h"

namespace regent::server {

// This member's identity, from storage::NodeFacts.
struct OwnFacts {
  uint64_t cluster_id = 0;
  uint64_t origin = 0;  // a digest of the data from which the cluster was restored; 0: none is known
  raft::NodeId id;
  bool restored = false;  // this member's data comes from a backup, a snapshot file or an etcd
  PeerMutants mutants;    // bugs that tests plant
};

// What this member knows about the sender of a hello.
struct KnownSender {
  PeerStanding standing;                // what the store says, such as that the sender was removed
  KeyMatch key = KeyMatch::kNotListed;  // how the sender's public key compares with the member list
  bool shunned = false;                 // see Reaction::kShun
};

// Returns the refusal to send. nullopt: the sender may connect, provided that it also passes the checks for a lost or
// cloned data directory (incarnations.h, copies.h).
std::optional<Refusal> EvaluateHello(const OwnFacts& own, const KnownSender& sender, const Hello& hello);

// A process gives up after peers have refused it as a clone for this long. It must not give up at once, because a
// member that restarts looks like a clone until the others notice that its former process has ended.
inline constexpr Duration kCopyFor = 2 * Copies::kSilent;

// This member at the moment of a refusal.
struct Situation {
  bool has_leader = false;
  Duration refused_as_copy{0};  // for how long peers have refused it as a clone, without a gap
};

// What a refused member does.
enum class Reaction : uint8_t {
  kIgnore,  // keep trying to connect
  // Keep running, but refuse the peer, too. The same backup was restored twice, and the peer belongs to the other
  // restore. Neither side can tell which restore the operator wants.
  kShun,
  kLeave,   // exit with success: the cluster has removed this member
  kFail,    // exit with the text of the refusal: this process must not act as the member
  kRepair,  // exit like kFail, but the machine is the right one: the next start replaces its outdated data
  // Exit like kRepair. The cluster has dropped this member while it was away, and needs none of the member's data. The
  // machine may join again.
  kReturn,
  kBeSpare,  // continue as a spare, a node without data: the next process gives up the data
  // `regent recover` has continued the cluster without this member. Join again, if server/healing/history/left_behind.h
  // finds it safe to give up the data.
  kJoinAgain,
};

// Returns what this member must do after a peer has refused its hello for `reason`.
Reaction OnRefusal(const OwnFacts& own, const Situation& situation, RefusalReason reason);

// The message for the operators of two members that come from different restores.
inline constexpr char kOtherRestoreText[] =
    "the data of the two members does not come from the same restore, so they refuse each other. Stop the one with the "
    "unwanted data and move its data away. Then restore there the file or backup that the other one got, or add it as "
    "a new member";

}  // namespace regent::server
