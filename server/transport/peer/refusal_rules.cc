#include "server/transport/peer/refusal_rules.h"

#include "absl/strings/str_cat.h"
#include "api/contract/hexadecimal.h"
#include "raft/planted_bug.h"
#include "storage/disk/formats.h"

namespace regent::server {

std::optional<Refusal> EvaluateHello(const OwnFacts& own, const KnownSender& sender, const Hello& hello) {
  if (hello.cluster_id != own.cluster_id) {
    return Refusal{RefusalReason::kCluster, "this member belongs to cluster " + Hexadecimal(own.cluster_id) +
                                                ", not to " + Hexadecimal(hello.cluster_id)};
  }
  // Everything below is knowledge about this cluster's members. It says nothing about others with the same IDs.
  if (hello.origin != own.origin && !PLANTED(own.mutants.former_cluster_believed)) {
    return Refusal{RefusalReason::kOrigin, kOtherRestoreText};
  }
  if (sender.shunned) return Refusal{RefusalReason::kOrigin, kOtherRestoreText};
  // Such a member must not go on, whichever member it was looking for.
  if (sender.standing.continued_without.has_value()) {
    return Refusal{RefusalReason::kRecovered,
                   "the cluster continued without the member, because it did not respond when `regent recover` ran",
                   *sender.standing.continued_without};
  }
  if (hello.to != own.id) {
    return Refusal{RefusalReason::kNotMe,
                   "this is member " + Hexadecimal(own.id.value) + ", not " + Hexadecimal(hello.to.value)};
  }
  if (hello.from == own.id) return Refusal{RefusalReason::kOther, "the sender uses this member's own ID"};
  if (!CommonVersion(hello).has_value()) {
    return Refusal{RefusalReason::kVersion,
                   absl::StrCat("this member supports the protocol versions ", kPeerVersionMin, " to ", kPeerVersionMax,
                                ", the sender ", hello.version_min, " to ", hello.version_max)};
  }
  if (hello.lane != Lane::kRaft && hello.lane != Lane::kBulk) return Refusal{RefusalReason::kOther, "unknown lane"};
  if (!sender.standing.format.ok())
    return Refusal{RefusalReason::kVersion, std::string(sender.standing.format.message())};
  if (sender.key == KeyMatch::kOtherKey) return Refusal{RefusalReason::kForgot, OtherKeyText(hello.from.value)};
  if (sender.key == KeyMatch::kReplaced || (sender.key == KeyMatch::kKeyOfAnother && sender.standing.removed)) {
    return Refusal{
        RefusalReason::kReplaced,
        "this machine has joined the cluster again since this data was written: its data directory is an older copy"};
  }
  if (sender.standing.spare) return Refusal{RefusalReason::kSpare, "the member has become a spare"};
  if (sender.standing.retired)
    return Refusal{RefusalReason::kRetired, "the cluster retired the member while it was away"};
  // Before the next rule, because the key of a removed member is no longer listed.
  if (sender.standing.removed) return Refusal{RefusalReason::kRemoved, "the member was removed from the cluster"};
  if (sender.key == KeyMatch::kUnknownMember || sender.key == KeyMatch::kKeyOfAnother) {
    return Refusal{RefusalReason::kUnknownMember, "this member does not know member " + Hexadecimal(hello.from.value) +
                                                      " yet, and asks the others for it"};
  }
  return std::nullopt;
}

Reaction OnRefusal(const OwnFacts& own, const Situation& situation, RefusalReason reason) {
  switch (reason) {
    case RefusalReason::kRemoved:
      if (PLANTED(own.mutants.restored_ignores_removal) && own.restored) return Reaction::kIgnore;
      // This member may have been removed while it did not run, so that its own log does not say so. But if it follows a
      // leader, its cluster has not removed it. The refusal then comes from a member that left by --force-new-cluster.
      return situation.has_leader ? Reaction::kIgnore : Reaction::kLeave;
    case RefusalReason::kRetired:
      return situation.has_leader ? Reaction::kIgnore : Reaction::kReturn;
    case RefusalReason::kSpare:
      return Reaction::kBeSpare;
    case RefusalReason::kForgot:
      // Restoring the same data twice gives the same origin. Neither side can tell which of them the operator wants.
      return own.restored && !PLANTED(own.mutants.former_cluster_believed) ? Reaction::kShun : Reaction::kFail;
    case RefusalReason::kOlderCopy:
    case RefusalReason::kReplaced:
      return Reaction::kRepair;
    case RefusalReason::kCopy:
      return situation.refused_as_copy >= kCopyFor ? Reaction::kFail : Reaction::kIgnore;
    case RefusalReason::kRecovered:
      return Reaction::kJoinAgain;
    default:
      return Reaction::kIgnore;
  }
}

}  // namespace regent::server
