// Which side answers a call during a live move, as pure functions.
//
// A member's state may be outdated: it may lag, have restarted, or have been replaced while it was cut off. That is harmless for
// writes, because the wrong side refuses them without effect, so they can be routed again. But a fenced source still answers
// reads and renewals, with old data. So each of those needs an arbiter that is asked after the call has begun:
//
//   * the cluster, by a linearizable read of the state (MayAnswer), or
//   * the source, by a list of its alarms (MayReadFromSource). So the source stays usable while the cluster has no quorum.
//
// kine has no fence: it goes on taking writes and expiring keys, at revisions that the cluster uses again. So the cluster is the
// arbiter of every call, and is asked after kine has answered. If it does not hold the calls yet, a later switch will read kine's
// revision after that answer, and copy all that the answer shows. Watches use the store, which has no revision that a switch drops.
// For a write, the cluster is also asked before. kine reports success for the delete of a key that only the cluster has, with its last
// revision, so its answer cannot show that the call began after the switch.
#pragma once

#include <cstdint>
#include <set>

#include "server/features/move/move_mutants.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

enum class MoveRoute : uint8_t { kStore, kSource, kWait, kUnavailable };

MoveRoute RouteOfRead(const storage::MoveState& state);
MoveRoute RouteOfWrite(const storage::MoveState& state);
MoveRoute RouteOfWatch(const storage::MoveRecord& record, const MoveMutants& mutants = {});

// Whether a read that was routed by the state `routed` may be answered. If not, it is routed again. The store must be read after
// the state is confirmed; the source may be read at the same time.
bool MayAnswer(const storage::MoveState& routed, const storage::MoveState& confirmed, const MoveMutants& mutants = {});

// The read must be sent after the fences were listed, to the same member of the source.
bool MayReadFromSource(const std::set<uint32_t>& fences, const MoveMutants& mutants = {});

enum class KineAnswer : uint8_t { kValid, kUndecided, kVoid, kUnknown };  // a void call is routed again

// `written`: as RevisionOfKineWrite. `confirmed`: read linearizably, after kine has answered.
KineAnswer EvaluateKineAnswer(int64_t written, const storage::MoveRecord& confirmed, const MoveMutants& mutants = {});

}  // namespace regent::server
