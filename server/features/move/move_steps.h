// The leader's next step in a live move (storage/cluster/move_state.h), as a pure function. Copying the source's revisions goes
// on beside these steps.
//
//   phase       the survey shows                                 step
//   holding     this fence, and the store's contents             propose serving
//               an obstacle, or anything else after the limit    propose following
//               not this fence                                   raise it. Writes that it refuses are routed again
//               this fence, and other users                      propose following: only a snapshot has the passwords
//               this fence, the store's revision, other leases   copy the leases
//   serving     not this fence, as after `etcdctl alarm disarm`  raise it
//               fences without effect                            renew them
//   leaving     this fence and the store's keys everywhere       propose following
//               no effect of a fence                             raise or renew it: this one only if the source was restored
//               this fence, and NOSPACE                          disarm that. The survey's own test of the quota raises it
//   the others  a fence up to this one, and all writes           lift it
//
// At most one side accepts writes, even if the state and the survey are outdated, a former leader still acts, and steps take
// effect late or twice. Two facts ensure that: a fence is lifted only after the log has given it up, and the cluster serves
// only behind a fence that the log has not given up. So a new leader simply goes on.
//
// kine has no fence, and its leases need no copy. The only step ends the holding: by serving once the store has reached the
// revision of a survey that began in this state, or by following after the time limit. move_routes.h says why that is enough.
//
// No rule can stop an operator from starting etcd with older data: a backup, or the file of a way back that was completed before.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "server/features/move/move_mutants.h"
#include "storage/cluster/move_state.h"

namespace regent::server {

struct StoreContents {
  int64_t revision = 0;
  uint64_t leases = 0;  // a digest of their IDs and granted times
  uint64_t users = 0;   // changes with the users, the roles and the switch for authentication
  bool operator==(const StoreContents&) const = default;
};

// As source_evaluation.h evaluates a survey.
struct SourceFacts {
  std::set<uint32_t> fences;
  // Read linearizably from the same member, and after the fences. So a fence in the survey has frozen these keys and leases.
  StoreContents contents;
  // Only for leaving: all members of the source show these fences, and the store's hash. Members that were not restored may
  // form a cluster of their own, whose fence must stay.
  bool is_unanimous = false;
  // Tried after the fences were listed. In etcd 3.4 and 3.5, any change of the alarm NOSPACE ends their effect.
  bool takes_writes = false;
  bool was_restored = false;     // it has shown the fence of this way back
  bool lacks_space = false;      // it has raised the alarm NOSPACE
  bool may_lack_writes = false;  // it is behind the store, or not the only cluster at the URLs
  bool has_obstacle = false;     // a finding stops the next step
};

struct MoveFacts {
  storage::MoveState state;
  StoreContents store;                // at the same entry as `state`
  std::optional<SourceFacts> survey;  // the last one
  bool is_late = false;               // only for holding; it does not matter for safety
  bool is_kine = false;
};

struct MoveStep {
  enum class Kind : uint8_t { kNothing, kRaise, kLift, kRenew, kEndNoSpace, kCopyLeases, kPropose };
  Kind kind = Kind::kNothing;
  uint32_t fence = 0;  // kRaise and kLift. kRenew lifts all of the survey, and raises this one
  storage::MovePhase to = storage::MovePhase::kNone;  // kPropose
  bool operator==(const MoveStep&) const = default;
};

// The commands of kCopyLeases and kPropose must apply only in `facts.state`.
MoveStep NextMoveStep(const MoveFacts& facts, const MoveMutants& mutants = {});

}  // namespace regent::server
