#include "server/move/move_routes.h"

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

}  // namespace regent::server
