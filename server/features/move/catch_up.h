// During a live move (an online migration from a running etcd), the leader copies etcd's changes through a watch. After
// an interruption, the leader has a backlog of missed revisions. This file chooses the way to fetch that backlog with
// bounded cost on both sides.
//
// etcd sends a backlog in responses of up to 1,000 revisions, and each response is held in memory as a whole. etcd can
// split the responses into fragments instead, but the time for that grows with the square of the number of events. For
// example, a delete of 50,000 keys takes 15 s. A snapshot of the whole database can then be cheaper.
#pragma once

#include "server/features/move/move_job.h"

namespace regent::server {

// kWatch: a plain watch, for a backlog of at most four revisions. kFragments: a watch with fragmented responses.
// kSnapshot: a copy from a snapshot (full_copy.h).
enum class CatchUp : uint8_t { kWatch, kFragments, kSnapshot };

// Chooses the way to fetch the revisions from `from` to `newest`, which is etcd's current revision. Blocks while it
// estimates the number of events, by counting the keys on etcd's `member` at several revisions. Fails if `member` does
// not answer.
absl::StatusOr<CatchUp> ChooseCatchUp(MoveJob& job, const SourceMember& member, int64_t from, int64_t newest);

}  // namespace regent::server
