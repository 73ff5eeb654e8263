// A live move (an online migration) hands the data over from a running etcd, the *source*, to this cluster, and perhaps
// back. Both sides must never accept writes at once (split brain). So Regent *fences* etcd: it raises a numbered alarm
// that stops etcd's writes. The pure function in this file chooses the leader's next step from the move's phase
// (storage/cluster/move_state.h) and from a *survey*, the leader's latest inspection of the source. The copying of the
// source's revisions goes on beside these steps.
//
// The phases are *following* (etcd answers the calls), *holding* (calls wait for the switch), *serving* (this cluster
// answers) and *leaving* (the way back: the operator restores etcd from a snapshot that contains a fence). Below, "the
// fence" is the one with the number in the current state, and an *obstacle* is a problem that blocks the next phase. To
// *lift* a fence is to disarm its alarm. To *renew* the fences is to lift them and raise one again, which is needed if
// they have lost their effect (see `takes_writes`). Holding has a time limit of 3 seconds.
//
//   phase       the survey shows                                     step
//   holding     the fence, and the same contents as the store        propose serving
//               an obstacle, or anything else after the time limit   propose following
//               that the fence is missing                            raise it. Writes that it refuses are routed again
//               the fence, and different users                       propose following: copying users needs a snapshot
//               the fence, the store's revision, different leases    copy the leases
//   serving     that the fence is missing, as after a disarm         raise it
//               fences that do not stop writes                       renew them
//   leaving     the fence and the store's keys on all members        propose following
//               that no fence stops writes                           raise or renew one: the current fence if etcd was
//                                                                    restored, otherwise the previous fence
//               the fence, and the alarm NOSPACE                     disarm NOSPACE; the survey's quota test raises it
//   all others  the fence or an older one, and that the source has   lift that fence
//               all writes (see `may_lack_writes`)
//
// At most one side accepts writes, even if the state and the survey are outdated, a former leader still acts, and steps
// take effect late or twice. Two facts ensure that: a fence is lifted only after a transition in Raft's log has given
// it up, and the cluster serves only behind a fence that the log has not given up. So a new leader simply continues.
//
// The source can also be kine, which has no fence, and whose leases need no copy. With kine, there are steps only in
// the phase holding. The leader proposes serving once the store has reached kine's revision, as read by a survey that
// began during this holding. It proposes following after an obstacle or the time limit. move_routes.h explains why that
// is enough.
//
// No rule can stop an operator from starting etcd with older data: a backup, or the file of an earlier way back.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "server/features/move/move_mutants.h"
#include "storage/cluster/move_state.h"

namespace regent::server {

// A summary of one side's data, for comparing the two sides.
struct StoreContents {
  int64_t revision = 0;
  uint64_t leases = 0;  // a digest of the leases' IDs and granted TTLs
  uint64_t users = 0;   // changes with the users, the roles, and enabling or disabling authentication
  bool operator==(const StoreContents&) const = default;
};

// What a survey says about the source. EvaluateSource (source_evaluation.h) derives these facts.
struct SourceFacts {
  std::set<uint32_t> fences;  // the numbers of this move's fences among the alarms of one member
  // Read linearizably from the same member, after the fences. So a listed fence has frozen these keys and leases.
  StoreContents contents;
  // Only for leaving: all members of the source show the current fence, and the store's hash. Members that were not
  // restored may form a cluster of their own, whose fence must stay.
  bool is_unanimous = false;
  // A test write, sent after the fences were listed, was not refused. In etcd 3.4 and 3.5, any change of the alarm
  // NOSPACE ends the effect of the fences.
  bool takes_writes = false;
  bool was_restored = false;     // the member has shown the fence of this way back
  bool lacks_space = false;      // the source has raised the alarm NOSPACE
  bool may_lack_writes = false;  // the source is behind the store, or its URLs lead to several clusters
  bool has_obstacle = false;     // a finding of the survey blocks the next phase
};

struct MoveFacts {
  storage::MoveState state;
  StoreContents store;                // the local store, at the same log entry as `state`
  std::optional<SourceFacts> survey;  // the last survey; nullopt: the source has not answered
  bool is_late = false;               // holding has exceeded its time limit; safety does not depend on this
  bool is_kine = false;
};

struct MoveStep {
  // kRaise and kLift act on `fence`. kRenew lifts the fences of the survey, and then raises `fence`. kEndNoSpace
  // disarms the alarm NOSPACE. kPropose proposes the phase `to`.
  enum class Kind : uint8_t { kNothing, kRaise, kLift, kRenew, kEndNoSpace, kCopyLeases, kPropose };
  Kind kind = Kind::kNothing;
  uint32_t fence = 0;
  storage::MovePhase to = storage::MovePhase::kNone;
  bool operator==(const MoveStep&) const = default;
};

// Returns the step that the leader should take now. The caller must propose the commands for kCopyLeases and kPropose
// so that they take effect only in `facts.state`.
MoveStep NextMoveStep(const MoveFacts& facts, const MoveMutants& mutants = {});

}  // namespace regent::server
