// The state machine of a live move, an online migration from a running etcd or kine (the *source*). The cluster first
// copies the source and forwards its clients' calls there. At the *switch*, the cluster takes over. On the *way back*,
// it returns the data to etcd. The state is replicated, and changes only by the transitions in this file.
//
// To keep both sides from accepting writes at once, the switch *fences* etcd: it raises the alarm CORRUPT, which stops
// all changes of keys and leases there. Fences are numbered, and each number has its own alarm. A number is never used
// again, because a delayed request to lift (disarm) an old fence could otherwise lift a new one. kine cannot be fenced;
// with kine, the numbers only count the attempts to switch.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

namespace regent::storage {

// The numeric values are stored on disk.
enum class MovePhase : uint8_t {
  kNone,       // there is no move
  kFirstCopy,  // the initial copy runs. The source's users are not known yet, so no call can be authorized
  kFollowing,  // the source answers the calls, and the store copies its changes
  kCopying,    // a full copy runs again, as when the source has compacted revisions that the store lacks
  kDiffers,    // the store contradicts the source. The copying has ended for good, but the source still answers
  kHolding,    // the switch: calls wait while the source is fenced and its last writes are copied
  kServing,    // the cluster has switched, and answers the calls itself
  kLeaving,    // the way back: the operator restores etcd from a snapshot that contains the fence
};

struct MoveState {
  MovePhase phase = MovePhase::kNone;
  uint32_t fence = 0;  // the number of the newest fence; 0: none yet

  // Whether clients, the expiry of leases and compactions may change the store.
  bool TakesWrites() const { return phase == MovePhase::kNone || phase == MovePhase::kServing; }
  // Whether revisions, leases and users that are copied from the source may change the store. As an exception, users
  // are still copied in kDiffers, because forwarded calls need the source's permissions.
  bool TakesCopies() const { return !TakesWrites() && phase != MovePhase::kLeaving && phase != MovePhase::kDiffers; }
  // Whether a full copy runs, during which the store passes through states that the source never had.
  bool IsIncomplete() const { return phase == MovePhase::kFirstCopy || phase == MovePhase::kCopying; }
  bool operator==(const MoveState&) const = default;
};

// A proposed change of the phase. `from` is the state in which the change is valid. A proposal may be applied long
// after it was made, so its command in Raft's log names the state that the proposer saw. MovingStore::Execute
// (storage/state/moving_store.h) refuses the command in any other state, before it calls AfterTransition.
struct MoveTransition {
  MoveState from;
  MovePhase to = MovePhase::kNone;
};

// An allowed transition. With `has_new_fence`, it increases the number of the fence.
struct MoveRule {
  MovePhase from;
  MovePhase to;
  bool has_new_fence = false;
};

// A move ends only while the cluster serves. In the other phases, the source has the newest data, or may get it.
inline constexpr auto kMoveRules = std::to_array<MoveRule>({
    {MovePhase::kNone, MovePhase::kFirstCopy},  // the operator starts the move
    {MovePhase::kFirstCopy, MovePhase::kFollowing},
    {MovePhase::kFollowing, MovePhase::kCopying},
    {MovePhase::kCopying, MovePhase::kFollowing},
    {MovePhase::kFollowing, MovePhase::kDiffers},
    {MovePhase::kFollowing, MovePhase::kHolding, true},  // the operator switches
    {MovePhase::kFollowing, MovePhase::kServing, true},  // the operator says that the source is gone
    {MovePhase::kHolding, MovePhase::kFollowing},
    {MovePhase::kHolding, MovePhase::kServing},
    {MovePhase::kServing, MovePhase::kLeaving, true},  // the operator goes back
    {MovePhase::kLeaving, MovePhase::kServing},        // the operator cancels that
    {MovePhase::kLeaving, MovePhase::kFollowing},
    {MovePhase::kServing, MovePhase::kNone},  // the operator finishes the move
});

// The state after the transition. nullopt: `transition.from` is not `state`, or no rule allows it.
inline std::optional<MoveState> AfterTransition(const MoveState& state, const MoveTransition& transition) {
  if (transition.from != state) return std::nullopt;
  for (const MoveRule& rule : kMoveRules) {
    if (rule.from == state.phase && rule.to == transition.to) {
      return MoveState{rule.to, state.fence + (rule.has_new_fence ? 1 : 0)};
    }
  }
  return std::nullopt;
}

}  // namespace regent::storage
