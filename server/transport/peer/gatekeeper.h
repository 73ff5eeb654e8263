// Decides whether a member accepts a connection from a peer, and how the member reacts when a peer refuses it. Raft
// assumes that an ID always stands for the same log and votes, but wiped disks, clones and restores break that
// assumption. The rules are in refusal_rules.h; this class adds what the process must remember about its peers. It has
// no sockets and no clock.
//
// A peer's hello, the first message of its connection, must pass three checks:
//   1. EvaluateHello: the peer belongs to this cluster. A restore from a backup can reuse the IDs, so the peer must also
//      come from the same restore as this member, if there was one.
//   2. incarnations.h: the peer has not lost its data directory and started again under its old ID.
//   3. copies.h: the peer is neither a clone of a running member nor an older disk image.
//
// Owner: the transport's thread. incarnations() is thread-safe.
#pragma once

#include <map>
#include <optional>

#include "absl/functional/function_ref.h"
#include "server/transport/peer/incarnations.h"
#include "server/transport/peer/refusal_rules.h"

namespace regent::server {

class Gatekeeper {
 public:
  // Connections are attempted twice a second. A refusal that is not repeated within this time has ended.
  static constexpr Duration kRefusalGap = std::chrono::seconds(3);

  explicit Gatekeeper(const OwnFacts& own) : own_(own) {}

  // Returns the refusal, or nullopt to accept the hello. `standing` is what the store says about the sender, such as
  // that it was removed. `key` is the result of comparing the sender's public key with the member list.
  std::optional<Refusal> Evaluate(const Hello& hello, PeerStanding standing, KeyMatch key, MonotonicTime now);
  // Call it when the peer `by` has refused this member. Returns what this member must do.
  Reaction OnRefused(raft::NodeId by, RefusalReason reason, bool has_leader, MonotonicTime now);

  // Whether to process the messages of a peer whose hello was accepted. In a restored cluster, a member must also wait
  // until the peer has accepted the member's own hello, because only that answer shows whether both come from the same
  // restore. This includes members that joined after the restore.
  bool ListensTo(absl::FunctionRef<bool()> peer_has_accepted) const {
    return (!own_.restored && own_.origin == 0) || peer_has_accepted();
  }

  Incarnations& incarnations() { return incarnations_; }
  Copies& copies() { return copies_; }

 private:
  const OwnFacts own_;
  Incarnations incarnations_;
  Copies copies_;
  // The first and the last time that peers refused this member as a clone, in a series without a gap above kRefusalGap.
  std::optional<MonotonicTime> copy_since_;
  MonotonicTime copy_last_;
  std::map<raft::NodeId, MonotonicTime> shunned_until_;  // see Reaction::kShun
};

}  // namespace regent::server
