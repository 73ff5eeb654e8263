// kine imitates etcd on top of an SQL database, but offers neither snapshots nor hashes. To copy and verify kine's data
// in a live move (an online migration to Regent), these functions list its keys page by page instead.
//
// The functions block. They fail with OutOfRange if `revision` is compacted.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "server/features/move/move_job.h"

namespace regent::server {

// Lists the keys on kine's `member` at `revision`, and calls `visit` for each key that Regent copies (kine_keys.h).
// `count` is the total number of keys that kine has counted, for showing progress. An error of `visit` ends the list.
// DataLoss: kine's list is out of order or does not match its count.
absl::Status ListKine(MoveJob& job, const SourceMember& member, int64_t revision,
                      absl::FunctionRef<absl::Status(const storage::SourceChange& key, int64_t count)> visit);

// Hashes the first `keys_max` live keys of kine at `revision`, without their history.
absl::StatusOr<uint64_t> HashKine(MoveJob& job, const SourceMember& member, int64_t revision,
                                  int64_t keys_max = INT64_MAX);
// Computes the same hash as HashKine from the local store. REQUIRES: the store has reached `revision`.
absl::StatusOr<uint64_t> HashCopyOfKine(const MoveJob& job, int64_t revision, int64_t keys_max = INT64_MAX);

}  // namespace regent::server
