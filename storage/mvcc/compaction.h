// Compaction has two steps.
//
// 1. The logical compaction is a log entry and takes effect at once: reads below its revision are refused, and the
//    bytes of superseded versions leave the logical size. One event row holds that sum.
// 2. The purge deletes the rows in the background. It follows the event index and never reads live data. After a
//    compaction at revision R it deletes, in ascending order:
//
//      for each event with a revision in (purged_through, R]:  the version that the event replaced; for a delete also
//                                                              its tombstone
//      for each event with a revision in [purged_through, R):  the event row
//
// The events of R itself stay, because a watch may start there. The ascending order ensures that all older versions of
// a key are gone before its tombstone is deleted.
//
// Every batch of the purge also writes its progress, two positions in the history:
//
//   row 'm' 'p' -> versions:position events:position     position = revision:v sub:v
//
// The versions superseded by events before `versions` are deleted, and so are the rows of events before `events`.
// `events` is never above `versions`.
//
// The purge is not a log entry: each member purges at its own pace, and the digest does not cover it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "storage/engine/engine.h"
#include "storage/mvcc/mvcc.h"
#include "storage/mvcc/view.h"

namespace regent::storage {

struct PurgeProgress {
  Position versions{1, 0};
  Position events{1, 0};
};

// Parses the value of the progress row; nullopt: malformed.
std::optional<PurgeProgress> ParsePurgeProgress(std::string_view value);

// The logical compaction. Errors: ErrCompacted, ErrFutureRevision.
absl::Status Compact(int64_t revision, Mvcc& mvcc);

// The bytes by which a compaction at `revision` would lower the logical size; 0 if that revision is compacted. Reads one
// row. REQUIRES: `counters` are those of `rows`, which do not change.
int64_t FreedByCompaction(int64_t revision, const Rows& rows, const Counters& counters);

// For a restored store: raises the revision by `by`, and compacts everything before. Clients that have seen newer revisions
// than those of the backup then notice that their state is outdated. InvalidArgument if the revision would be too large.
// REQUIRES: the current revision has changed nothing.
absl::Status RaiseRevision(int64_t by, Mvcc& mvcc);

// Plans the next slice, of about `events_max` events. From any thread. nullopt: everything up to `compacted` is purged.
std::optional<PurgePlan> MakePurgePlan(const Engine& engine, int64_t compacted, size_t events_max);

// Deletes the rows of the plan. REQUIRES: readers already see the compacted revision, and no turn of Apply is running.
void CarryOut(const PurgePlan& plan, Engine& engine, KeyCounts& counts);

}  // namespace regent::storage
