// The state of a live move from etcd, the *source*, and its transitions.
//
// A *fence* is an alarm CORRUPT on the source, which stops all changes of keys and leases there. Fences are numbered, and each
// number has its own alarm. A call that lifts one may arrive at any later time, so a number is never used again.
// kine cannot be fenced. With it, the numbers only count the attempts to switch.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

namespace regent::storage {

// The store keeps these numbers.
enum class MovePhase : uint8_t {
  kNone,
  kFirstCopy,  // the source's users are not known yet, so no call can be authorized
  kFollowing,
  kCopying,  // the source has compacted revisions that the store lacks
  kDiffers,
  kHolding,  // calls wait while the source is fenced
  kServing,
  kLeaving,  // the operator restores the source from a snapshot that contains the fence
};

struct MoveState {
  MovePhase phase = MovePhase::kNone;
  uint32_t fence = 0;  // the newest one; 0: none yet

  // Whether clients, the expiry of leases and compactions may change the store.
  bool TakesWrites() const { return phase == MovePhase::kNone || phase == MovePhase::kServing; }
  // Whether the source's revisions, leases and users may change it.
  bool TakesCopies() const { return !TakesWrites() && phase != MovePhase::kLeaving && phase != MovePhase::kDiffers; }
  // Whether the store passes through states that the source never had.
  bool IsIncomplete() const { return phase == MovePhase::kFirstCopy || phase == MovePhase::kCopying; }
  bool operator==(const MoveState&) const = default;
};

// A proposal may be applied long after it was made, so it names the state that its author saw.
struct MoveTransition {
  MoveState from;
  MovePhase to = MovePhase::kNone;
};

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

// Nullopt: the transition is outdated, or has no rule.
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
