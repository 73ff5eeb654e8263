#include "server/transport/peer/gatekeeper.h"

#include <utility>

#include "raft/planted_bug.h"

namespace regent::server {

std::optional<Refusal> Gatekeeper::Evaluate(const Hello& hello, PeerStanding standing, KeyMatch key,
                                            MonotonicTime now) {
  const auto shunned = shunned_until_.find(hello.from);
  const KnownSender sender{
      .standing = std::move(standing), .key = key, .shunned = shunned != shunned_until_.end() && now < shunned->second};
  if (std::optional<Refusal> refusal = EvaluateHello(own_, sender, hello)) return refusal;
  if (PLANTED(own_.mutants.second_life_heard)) return std::nullopt;
  if (std::optional<Refusal> refusal = incarnations_.Judge(hello)) return refusal;
  return copies_.Judge(hello, now, sender.standing.may_be_outdated);
}

Reaction Gatekeeper::OnRefused(raft::NodeId by, RefusalReason reason, bool has_leader, MonotonicTime now) {
  Situation situation{.has_leader = has_leader};
  if (reason == RefusalReason::kCopy) {
    if (!copy_since_.has_value() || now - copy_last_ > kRefusalGap) copy_since_ = now;
    copy_last_ = now;
    situation.refused_as_copy = now - *copy_since_;
  }
  const Reaction reaction = OnRefusal(own_, situation, reason);
  if (reaction == Reaction::kShun) shunned_until_[by] = now + kRefusalGap;
  // Its next data directory will have another one.
  if (reaction == Reaction::kShun || reason == RefusalReason::kOrigin) incarnations_.Forget(by);
  return reaction;
}

}  // namespace regent::server
