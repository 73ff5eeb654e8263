// What a process remembers about its peers in order to apply refusal_rules.h. It has no sockets and no clock.
//
//   hello ──▶ JudgeHello ──▶ incarnations ──▶ copies ──▶ accepted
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

  // Returns the refusal, or nullopt to accept the hello.
  std::optional<Refusal> Judge(const Hello& hello, PeerStanding standing, KeyMatch key, MonotonicTime now);
  // `by` has refused this member.
  Reaction OnRefused(raft::NodeId by, RefusalReason reason, bool has_leader, MonotonicTime now);

  // Whether the messages of an accepted peer count. A member of a restored cluster, also one that has joined it, only learns
  // from the answer to its own hello whether the peer comes from the same restore.
  bool ListensTo(absl::FunctionRef<bool()> peer_has_accepted) const {
    return (!own_.restored && own_.origin == 0) || peer_has_accepted();
  }

  Incarnations& incarnations() { return incarnations_; }
  Copies& copies() { return copies_; }

 private:
  const OwnFacts own_;
  Incarnations incarnations_;
  Copies copies_;
  std::optional<MonotonicTime> copy_since_;  // first and last refusal as a copy, without a longer gap
  MonotonicTime copy_last_;
  std::map<raft::NodeId, MonotonicTime> shunned_until_;
};

}  // namespace regent::server
