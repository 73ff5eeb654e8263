// Who may connect to a member, and what a member does when another one refuses it. Pure functions, which the server and the
// simulation call through gatekeeper.h.
#pragma once

#include <cstdint>
#include <optional>

#include "server/transport/messages/peer_standing.h"
#include "server/transport/peer/copies.h"
#include "server/transport/peer/hello.h"
#include "server/transport/peer/member_keys.h"
#include "server/transport/peer/mutants.h"

namespace regent::server {

// This member, as in storage::NodeFacts.
struct OwnFacts {
  uint64_t cluster_id = 0;
  uint64_t origin = 0;
  raft::NodeId id;
  bool restored = false;
  PeerMutants mutants;
};

// What this member knows about the sender of a hello.
struct KnownSender {
  PeerStanding standing;
  KeyMatch key = KeyMatch::kNotListed;
  bool shunned = false;  // see Reaction::kShun
};

// nullopt: the sender may connect, provided that it is its member's one and only process (incarnations.h, copies.h).
std::optional<Refusal> JudgeHello(const OwnFacts& own, const KnownSender& sender, const Hello& hello);

// A member that restarts can be taken for a copy until the others notice that its former process has ended.
inline constexpr Duration kCopyFor = 2 * Copies::kSilent;

// This member at the moment of a refusal.
struct Situation {
  bool has_leader = false;
  Duration refused_as_copy{0};  // for how long, without a gap
};

enum class Reaction : uint8_t {
  kIgnore,     // and try again
  kShun,       // the peer has the same origin, but comes from another restore of that data: refuse it, too
  kLeave,      // the cluster has removed this member: end with success
  kFail,       // this process must not act as the member: end with the text of the refusal
  kRepair,     // the same, but the machine is the right one: the next start replaces its data
  kReturn,     // the same, and the cluster has all of its data
  kBeSpare,    // the next process gives up the data
  kJoinAgain,  // if server/healing/history/left_behind.h agrees
};

Reaction OnRefusal(const OwnFacts& own, const Situation& situation, RefusalReason reason);

// For the operators of both sides.
inline constexpr char kOtherRestoreText[] =
    "the data of the two members does not come from the same restore, so they refuse each other. Stop the one with the "
    "unwanted data and move its data away. Then restore there the file or backup that the other one got, or add it as "
    "a new member";

}  // namespace regent::server
