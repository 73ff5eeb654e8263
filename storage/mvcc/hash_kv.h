// The hash of etcd's HashKV. Regent and etcd compute the same value for the same history, so members can be compared
// with one another and with an etcd server.
//
// It is a CRC-32C over the bucket name "key", followed by every version that etcd retains of the history up to a
// revision `at`, in the order of (revision, sub):
//
//   version   = revision:8 '_' sub:8 KeyValue        (big-endian; the encoded mvccpb.KeyValue)
//   tombstone = revision:8 '_' sub:8 't' KeyValue    (with the key alone)
//
// Above the compacted revision C, these are all versions and tombstones. At or below C, these are the versions that a
// compaction retains and that a reader at `at` still sees: the newest version of each key that is live at `at`. (If no
// key is live at `at`, etcd hashes everything that the compaction retained: the newest version up to C of each key that
// is live at C.) A tombstone at C itself is left out. The hash therefore does not depend on the progress of the purge.
//
// The store holds the versions in key order, and the hash needs them in revision order. They are not sorted as a whole:
// the CRC of a concatenation follows from the CRCs and lengths of its parts. A pass over the rows collects {position,
// CRC, length} of the earliest versions that fit into the given memory, sorts these and appends them to the hash. The
// next pass takes the versions after them.
//
// server/core/replica/hash_jobs.h remembers hashes from before a compaction.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/status/statusor.h"
#include "api/contract/results.h"
#include "storage/engine/engine.h"

namespace regent::storage {

struct HashKvRequest {
  int64_t at = 0;                         // the revision to hash; the history begins at revision 2
  int64_t current = 0;                    // the store's revision, reported in the answer
  size_t versions_in_memory = 2'000'000;  // per pass, 24 bytes each; at least 2
  // The revision of a row without a key, which a restore that raised the revision has left in etcd. It counts as live. 0: none.
  int64_t empty_row = 0;
};

// From any thread. It reads through one iterator, so concurrent writes do not change the result; the rows that it sees
// stay on disk until it finishes. Errors: ErrCompacted; ErrStopped soon after `stop` is set.
absl::StatusOr<api::HashKvResult> HashKeyValues(const Rows& engine, const std::atomic<int64_t>& compacted,
                                                const HashKvRequest& request, const std::atomic<bool>& stop);

}  // namespace regent::storage
