// Reads kine page by page, because it has neither snapshots nor hashes. The functions block. OutOfRange: the revision is compacted.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "server/features/move/move_job.h"

namespace regent::server {

// Visits each key that the copy takes (kine_keys.h), with the number of keys that kine has counted.
absl::Status ListKine(MoveJob& job, const SourceMember& member, int64_t revision,
                      absl::FunctionRef<absl::Status(const storage::SourceChange& key, int64_t count)> visit);

// Of the first `keys_max` live keys at `revision`, without their history.
absl::StatusOr<uint64_t> HashKine(MoveJob& job, const SourceMember& member, int64_t revision,
                                  int64_t keys_max = INT64_MAX);
// REQUIRES: the store has reached the revision.
absl::StatusOr<uint64_t> HashCopyOfKine(const MoveJob& job, int64_t revision, int64_t keys_max = INT64_MAX);

}  // namespace regent::server
