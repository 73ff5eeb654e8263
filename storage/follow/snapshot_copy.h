// Brings the keys of a store up to a snapshot of its source: etcd's file, or kine's list of live keys. It serves the first copy,
// an interrupted one, and a store that a compaction of the source has overtaken.
//
// A compaction also removes tombstones. So each live key that has no row up to the compacted revision is deleted, at an
// invented position before that revision. Until the store has reached it, its states are not those of the source.
//
// Memory: one batch, and that of `scratch`. Threads: one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/engine/engine.h"
#include "storage/etcd_file/bolt_reader.h"
#include "storage/etcd_file/sorted_rows.h"
#include "storage/mvcc/source_revisions.h"

namespace regent::storage {

// The snapshot must not be older than the store, nor than that of an interrupted copy.
struct SnapshotCopy {
  const Rows& store;             // frozen
  SortedRows& scratch;           // empty
  size_t batch_bytes = 1 << 20;  // a batch ends with the revision that exceeds this
};
using SendRevisions = absl::FunctionRef<absl::Status(SourceRevisions)>;

struct CopiedSnapshot {
  int64_t compacted = -1;  // the caller must compact the store at this revision; -1: none
  int64_t empty_row = 0;   // as HashKvRequest::empty_row
};

// Passes the missing revisions to `send`, in order, until it fails. DataLoss: the file is damaged. FailedPrecondition: it is
// older than the store.
absl::StatusOr<CopiedSnapshot> CopySnapshot(BoltReader& file, const SnapshotCopy& copy, SendRevisions send);

// Says how the file contradicts the store, as after a restore of the source from older data. A copy would then mix the two
// histories. Empty: nothing shows that. `is_complete`: the store is not in the middle of a copy.
absl::StatusOr<std::string> FindOtherHistory(BoltReader& file, const SnapshotCopy& copy, bool is_complete);

// Adds a live key to `list`. No two keys may have the same revision.
absl::Status AddToKeyList(const SourceChange& key, SortedRows& list);
// As CopySnapshot, for the finished list of all live keys at `revision`. That is the compacted revision.
absl::Status CopyKeyList(const SortedRows& list, int64_t revision, const SnapshotCopy& copy, SendRevisions send);
absl::StatusOr<std::string> FindOtherHistory(const SortedRows& list, int64_t revision, const SnapshotCopy& copy);

}  // namespace regent::storage
