#include "server/startup/start/plan.h"

namespace regent::server {
namespace {

// For a node without log entries.
StartStep Enrol(const StartFacts& facts) {
  if (facts.remembered == Remembered::kSpare) return StartStep::kServeAsSpare;
  if (facts.returning != Returning::kNo) return StartStep::kReturn;
  if (facts.remembered == Remembered::kPeers) return StartStep::kJoinAsSuccessor;
  if (facts.remembered == Remembered::kPeersAndNewToken) return StartStep::kJoinEither;
  if (facts.has_token) return StartStep::kJoinWithToken;
  // A member without entries has joined, and stopped before it received the first one.
  if (facts.expects_cluster || facts.contents == Contents::kMember) return StartStep::kJoinNamed;
  if (facts.remembered == Remembered::kNobodyToAsk) return StartStep::kRefuse;
  if (facts.peers == NamedPeers::kNotAsked) return StartStep::kAskPeers;
  return facts.peers == NamedPeers::kRestored ? StartStep::kJoinNamed : StartStep::kCreate;
}

// Its start can have been interrupted, for example by a full disk, and the lost members may run again since.
StartStep DecideOnRecovery(const StartFacts& facts) {
  if (facts.recovery == RecoveryWish::kOld || facts.voters == StoredVoters::kMostRespond)
    return StartStep::kDropRecovery;
  return facts.voters == StoredVoters::kNotAsked ? StartStep::kAskVoters : StartStep::kRecover;
}

}  // namespace

StartStep NextStep(const StartFacts& facts) {
  if (facts.contents == Contents::kUnusable) return StartStep::kRefuse;
  if (facts.contents == Contents::kEtcd) return StartStep::kTakeOver;
  if (facts.contents == Contents::kEtcdMovedAside) return StartStep::kFinishTakeOver;
  // The other facts can change while another process has the lock.
  if (facts.stage == Stage::kBegun) return StartStep::kLock;
  if (facts.returning == Returning::kNamesOwner || facts.repair == Repair::kAgreed) return StartStep::kMoveAside;
  // With --force-new-cluster alone, the operator may only have forgotten --wal-dir.
  if (facts.contents == Contents::kMemberWithoutLog)
    return facts.recovery == RecoveryWish::kRecent ? StartStep::kSalvage : StartStep::kRefuse;
  if (facts.remembered == Remembered::kAnotherMember) return StartStep::kDiscardMemberFile;
  if (facts.remembered == Remembered::kSpare && facts.contents != Contents::kNothing) {
    const bool wants_data = facts.forces || facts.recovery == RecoveryWish::kRecent;
    return wants_data && facts.contents == Contents::kMember ? StartStep::kDiscardMemberFile : StartStep::kGiveUpData;
  }
  // An operator who continues the cluster with this data does not want it replaced.
  const bool may_repair =
      facts.remembered == Remembered::kPeers && !facts.forces && facts.recovery != RecoveryWish::kRecent;
  const bool is_damaged = facts.contents == Contents::kDamaged || facts.repair == Repair::kNeeded;
  const bool wants_repair = is_damaged || (facts.is_suspect && facts.repair == Repair::kNotAsked);
  if (wants_repair && may_repair && facts.has_sound_log && !facts.has_tried_copy) return StartStep::kCopyStore;
  if (is_damaged) {
    if (facts.recovery == RecoveryWish::kRecent || (facts.forces && !facts.has_forced)) return StartStep::kSalvage;
    return may_repair ? StartStep::kAskForRepair : StartStep::kRefuse;
  }
  if (facts.is_suspect) return may_repair && wants_repair ? StartStep::kAskForRepair : StartStep::kDropSuspicion;
  if (facts.stage == Stage::kLocked) return StartStep::kPrepare;
  if (facts.contents != Contents::kMember) return Enrol(facts);
  if (facts.stage == Stage::kPrepared) return StartStep::kOpen;
  if (facts.has_enrolled) return StartStep::kRun;
  if (facts.stage == Stage::kLogHasEntries) {
    if (facts.has_take_over_remains) return StartStep::kRemoveTakeOverRemains;
    if (facts.returning != Returning::kNo) return StartStep::kEndReturn;
  }
  // Without entries, both fail and say why.
  if (facts.recovery != RecoveryWish::kNone) return DecideOnRecovery(facts);
  if (facts.forces && !facts.has_forced) return StartStep::kContinueAlone;
  return facts.stage == Stage::kLogIsEmpty ? Enrol(facts) : StartStep::kRun;
}

}  // namespace regent::server
