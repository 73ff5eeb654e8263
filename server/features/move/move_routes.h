// During a live move (an online migration), two sides can answer a client's call: the old etcd or kine (the *source*),
// and this cluster's own store. These pure functions choose the side from the move's replicated state, and keep calls
// linearizable across the switch from one side to the other.
//
// A member's state may be outdated: the member may lag, have restarted, or have been replaced while it was cut off.
// That is harmless for writes, because the wrong side refuses a write without effect, so the write can be routed again.
// (At the switch, Regent *fences* etcd: it raises a numbered alarm that stops etcd's writes.) But a fenced etcd still
// answers reads and lease renewals, with old data. So each of those calls needs an *arbiter*, which is asked after the
// call has begun and confirms that the side was right. The arbiter is either
//
//   * this cluster, through a linearizable read of the move's state (MayAnswer), or
//   * etcd, through the list of its alarms (MayReadFromSource). This choice works even if this cluster has no quorum.
//
// kine cannot be fenced: after the switch, it goes on accepting writes and expiring keys, at revisions that the cluster
// uses again. So the cluster is the arbiter of every call, and is asked after kine has answered (EvaluateKineAnswer).
// If the switch has not begun by then, the answer is safe: any future switch first copies kine up to its current
// revision, which includes everything that the answer shows. Watches use the store even before the switch, because kine
// could send them events that the switch does not copy.
//
// For a write to kine, the cluster is also asked beforehand. Otherwise, a member that has missed the switch could send
// kine the delete of a key that only the cluster has. kine would report success with its last revision, and the delete
// would look like a write that the switch has copied.
#pragma once

#include <cstdint>
#include <set>

#include "server/features/move/move_mutants.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// kWait: the switch is in progress, so route the call again later. kUnavailable: refuse the call.
enum class MoveRoute : uint8_t { kStore, kSource, kWait, kUnavailable };

// Each function returns the side to which a new call of that kind goes.
MoveRoute RouteOfRead(const storage::MoveState& state);
MoveRoute RouteOfWrite(const storage::MoveState& state);
MoveRoute RouteOfWatch(const storage::MoveRecord& record, const MoveMutants& mutants = {});

// Whether a read that was routed by the state `routed` may be answered; otherwise, the caller routes it again.
// `confirmed` is the state that a linearizable read has shown. The store must be read after the state is confirmed; the
// source may be read at the same time.
bool MayAnswer(const storage::MoveState& routed, const storage::MoveState& confirmed, const MoveMutants& mutants = {});

// Whether etcd may answer a read, given the numbers of this move's fences among etcd's alarms. The read must be sent
// after the alarms were listed, and to the same member of etcd.
bool MayReadFromSource(const std::set<uint32_t>& fences, const MoveMutants& mutants = {});

// What to do with kine's answer. kValid: pass it to the client. kUndecided: the switch is in progress, so evaluate it
// again later. kVoid: the cluster has switched without the call's effect, so route the call again. kUnknown: the move
// is finished, and its record no longer tells whether the write was copied, so fail the call.
enum class KineAnswer : uint8_t { kValid, kUndecided, kVoid, kUnknown };

// `written`: the revision at which the call has changed a key in kine, or 0. `confirmed`: the move's record, read
// linearizably after kine has answered.
KineAnswer EvaluateKineAnswer(int64_t written, const storage::MoveRecord& confirmed, const MoveMutants& mutants = {});

}  // namespace regent::server
