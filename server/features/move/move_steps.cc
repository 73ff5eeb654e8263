#include "server/features/move/move_steps.h"

#include "raft/planted_bug.h"

namespace regent::server {
namespace {

using storage::MovePhase;

MoveStep ProposePhase(MovePhase to) { return {.kind = MoveStep::Kind::kPropose, .to = to}; }

bool ShowsFence(const MoveFacts& facts, const MoveMutants& mutants) {
  if (!facts.survey.has_value()) return false;
  if (PLANTED(mutants.trusts_any_fence)) return !facts.survey->fences.empty();
  return facts.survey->fences.contains(facts.state.fence);
}

// Only the first alarm of a kind takes effect, so a renewal needs a moment without any.
MoveStep FenceAgain(const SourceFacts& source, uint32_t fence) {
  return {source.fences.empty() ? MoveStep::Kind::kRaise : MoveStep::Kind::kRenew, fence};
}

MoveStep StepWhileHolding(const MoveFacts& facts, const MoveMutants& mutants) {
  if (facts.survey.has_value() && facts.survey->has_obstacle) return ProposePhase(MovePhase::kFollowing);
  if (!ShowsFence(facts, mutants)) {
    if (facts.is_late) return ProposePhase(MovePhase::kFollowing);
    return {MoveStep::Kind::kRaise, facts.state.fence};
  }
  StoreContents source = facts.survey->contents;
  if (PLANTED(mutants.serves_behind)) source.revision = facts.store.revision;
  if (PLANTED(mutants.forgets_leases)) source.leases = facts.store.leases;
  if (PLANTED(mutants.forgets_users)) source.users = facts.store.users;
  if (PLANTED(mutants.lifts_while_holding) && facts.is_late) return {MoveStep::Kind::kLift, facts.state.fence};
  if (source == facts.store) return ProposePhase(MovePhase::kServing);
  if (facts.is_late || source.users != facts.store.users) return ProposePhase(MovePhase::kFollowing);
  // At an earlier revision, a lease that has ended may still have keys.
  return source.revision == facts.store.revision ? MoveStep{MoveStep::Kind::kCopyLeases} : MoveStep();
}

MoveStep StepWhileServing(const MoveFacts& facts, const MoveMutants& mutants) {
  if (facts.survey.has_value() && facts.survey->takes_writes) return FenceAgain(*facts.survey, facts.state.fence);
  return ShowsFence(facts, mutants) ? MoveStep() : MoveStep{MoveStep::Kind::kRaise, facts.state.fence};
}

// Equal contents alone prove no restore: the former data has them, too, if nothing was written since the switch. So the former
// data gets the former fence. The users may have changed since the restore, and are copied afterwards.
MoveStep StepWhileLeaving(const MoveFacts& facts, const MoveMutants& mutants) {
  if (!facts.survey.has_value()) return {};
  const SourceFacts& source = *facts.survey;
  if (source.lacks_space && ShowsFence(facts, mutants)) return {MoveStep::Kind::kEndNoSpace};
  if (source.takes_writes) return FenceAgain(source, facts.state.fence - (source.was_restored ? 0 : 1));
  const bool is_restored = ShowsFence(facts, mutants) && source.contents.revision == facts.store.revision &&
                           source.contents.leases == facts.store.leases &&
                           (source.is_unanimous || PLANTED(mutants.returns_to_one_member));
  return is_restored && !source.has_obstacle ? ProposePhase(MovePhase::kFollowing) : MoveStep();
}

// A later fence means that `facts.state` is outdated.
MoveStep StepWhileForwarding(const MoveFacts& facts, const MoveMutants& mutants) {
  if (!facts.survey.has_value() || facts.survey->may_lack_writes) return {};
  for (const uint32_t fence : facts.survey->fences) {
    if (PLANTED(mutants.lifts_only_newest) && fence < facts.state.fence) continue;
    if (fence <= facts.state.fence || PLANTED(mutants.lifts_later_fences)) return {MoveStep::Kind::kLift, fence};
  }
  return {};
}

MoveStep StepWithKine(const MoveFacts& facts, const MoveMutants& mutants) {
  if (facts.state.phase != MovePhase::kHolding) return {};
  if (facts.survey.has_value() && facts.survey->has_obstacle) return ProposePhase(MovePhase::kFollowing);
  const bool has_all = facts.survey.has_value() && facts.store.revision >= facts.survey->contents.revision;
  if (has_all || PLANTED(mutants.serves_behind)) return ProposePhase(MovePhase::kServing);
  return facts.is_late ? ProposePhase(MovePhase::kFollowing) : MoveStep();
}

}  // namespace

MoveStep NextMoveStep(const MoveFacts& facts, const MoveMutants& mutants) {
  if (facts.is_kine) return StepWithKine(facts, mutants);
  switch (facts.state.phase) {
    case MovePhase::kNone:
      break;
    case MovePhase::kFirstCopy:
    case MovePhase::kFollowing:
    case MovePhase::kCopying:
    case MovePhase::kDiffers:
      return StepWhileForwarding(facts, mutants);
    case MovePhase::kHolding:
      return StepWhileHolding(facts, mutants);
    case MovePhase::kServing:
      return StepWhileServing(facts, mutants);
    case MovePhase::kLeaving:
      return StepWhileLeaving(facts, mutants);
  }
  return {};
}

}  // namespace regent::server
