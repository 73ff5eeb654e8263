// In a live move (an online migration), Regent's store is a replica of a running etcd or kine, the *source*. When a
// watch cannot deliver the missing revisions, these functions compute them from a snapshot of the source: etcd's
// database file, or a list of kine's live keys. They serve the first copy, the resumption of an interrupted copy, and a
// store that has fallen behind a compaction of the source. They only read the store; the caller applies the revisions.
//
// A compaction also removes tombstones, so the snapshot may not show that a key was deleted. The copy infers such a
// delete: a key is live in the store, but the snapshot has no version of it at or below the compacted revision. The
// true revision of the delete is unknown, so the copy invents one, no later than the compacted revision. Until the
// store has reached the compacted revision, it therefore passes through states that the source never had.
//
// Memory: one batch, and the memory of `scratch`. Threads: one at a time.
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

// The common arguments. The snapshot must not be older than the store, nor than the snapshot of an interrupted copy.
struct SnapshotCopy {
  const Rows& store;             // a frozen view of the store that is to be updated
  SortedRows& scratch;           // temporary space for sorting; must be empty for each call
  size_t batch_bytes = 1 << 20;  // a batch ends with the revision that exceeds this size
};
// Receives one batch of whole revisions. An error ends the copy.
using SendRevisions = absl::FunctionRef<absl::Status(SourceRevisions)>;

struct CopiedSnapshot {
  int64_t compacted = -1;  // the caller must compact the store at this revision; -1: none
  int64_t empty_row = 0;   // needed to reproduce etcd's hash: HashKvRequest::empty_row in storage/mvcc/hash_kv.h
};

// Passes the revisions of etcd's `file` that the store lacks to `send`, in order. DataLoss: the file is damaged.
// FailedPrecondition: the file is older than the store.
absl::StatusOr<CopiedSnapshot> CopySnapshot(BoltReader& file, const SnapshotCopy& copy, SendRevisions send);

// Returns a text that says how etcd's `file` contradicts the store, or an empty text if no contradiction was found.
// Call it before CopySnapshot: if the source was restored from older data, a copy would mix two histories.
// `is_complete`: the store is not in the middle of a copy.
absl::StatusOr<std::string> FindOtherHistory(BoltReader& file, const SnapshotCopy& copy, bool is_complete);

// For kine: adds a live key to `list`. No two keys may have the same revision. Call list.Finish() after the last key.
absl::Status AddToKeyList(const SourceChange& key, SortedRows& list);
// Like CopySnapshot, for the finished list of all live keys at `revision`. The list has no history, so `revision`
// counts as the compacted revision.
absl::Status CopyKeyList(const SortedRows& list, int64_t revision, const SnapshotCopy& copy, SendRevisions send);
// Like FindOtherHistory above, for such a list.
absl::StatusOr<std::string> FindOtherHistory(const SortedRows& list, int64_t revision, const SnapshotCopy& copy);

}  // namespace regent::storage
