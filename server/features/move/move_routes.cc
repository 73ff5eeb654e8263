#include "server/features/move/move_routes.h"

#include "raft/planted_bug.h"

namespace regent::server {

using storage::MovePhase;

MoveRoute RouteOfRead(const storage::MoveState& state) {
  switch (state.phase) {
    case MovePhase::kFirstCopy:
      break;
    case MovePhase::kFollowing:
    case MovePhase::kCopying:
    case MovePhase::kDiffers:
      return MoveRoute::kSource;
    case MovePhase::kHolding:
      return MoveRoute::kWait;
    case MovePhase::kNone:
    case MovePhase::kServing:
    case MovePhase::kLeaving:
      return MoveRoute::kStore;
  }
  return MoveRoute::kUnavailable;
}

MoveRoute RouteOfWrite(const storage::MoveState& state) {
  return state.phase == MovePhase::kLeaving ? MoveRoute::kUnavailable : RouteOfRead(state);
}

// A copy that differs has stopped, and no switch can follow.
MoveRoute RouteOfWatch(const storage::MoveRecord& record, const MoveMutants& mutants) {
  if (!record.source.is_kine || record.state.phase == MovePhase::kDiffers) return RouteOfRead(record.state);
  return record.state.IsIncomplete() && !PLANTED(mutants.watches_across_copy) ? MoveRoute::kUnavailable
                                                                              : MoveRoute::kStore;
}

// With another fence, the cluster may have served in between, and the source may have been read before it was restored.
bool MayAnswer(const storage::MoveState& routed, const storage::MoveState& confirmed, const MoveMutants& mutants) {
  if (PLANTED(mutants.answers_unconfirmed)) return true;
  const MoveRoute route = RouteOfRead(routed);
  if (route != RouteOfRead(confirmed)) return false;
  return route == MoveRoute::kStore || routed.fence == confirmed.fence || PLANTED(mutants.confirms_by_phase);
}

bool MayReadFromSource(const std::set<uint32_t>& fences, const MoveMutants& mutants) {
  return fences.empty() || PLANTED(mutants.reads_past_fence);
}

KineAnswer EvaluateKineAnswer(int64_t written, const storage::MoveRecord& confirmed, const MoveMutants& mutants) {
  if (confirmed.state.phase == MovePhase::kHolding && !PLANTED(mutants.answers_while_holding))
    return KineAnswer::kUndecided;
  if (!confirmed.state.TakesWrites()) return KineAnswer::kValid;
  if (written == 0 || PLANTED(mutants.repeats_copied_writes)) return KineAnswer::kVoid;
  if (confirmed.state.phase == MovePhase::kNone) return KineAnswer::kUnknown;
  return written <= confirmed.switched_revision || PLANTED(mutants.keeps_late_writes) ? KineAnswer::kValid
                                                                                      : KineAnswer::kVoid;
}

}  // namespace regent::server
