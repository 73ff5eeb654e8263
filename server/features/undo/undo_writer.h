// The writing phase of `regent archive undo`, which brings deleted keys back from a backup into the running cluster.
//
// Kubernetes' controllers react to each key as it appears, so the order matters: for example, an owner must not come
// after its dependents. undo_rules.h assigns each key a position in that order (UndoPlace). The writer sorts the keys
// accordingly, and begins each transaction only after the previous one is committed. The order also holds after an
// interruption, and if two members run the same job. Finally, the writer checks that nothing has deleted the keys
// again.
//
// A watcher that resumes in the middle of a revision misses the rest of that revision. So only a family shares a
// revision, and if it has several keys of one resource, the writer then writes each of them again.
//
// Owner: the thread of the undo job.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/features/undo/live_keys.h"
#include "server/features/undo/undo_plan.h"
#include "storage/archive/replay.h"

namespace regent::server {

// Sorts keys in a temporary file, because they may not fit in memory. Call Add for each key, then Finish, then Visit.
class SortedKeys {
 public:
  explicit SortedKeys(const storage::ScratchFile& scratch)
      : rows_(scratch.files, scratch.path, {.run_bytes = 2 << 20, .read_bytes = 2 << 20}) {}

  // Keys are sorted by the bytes of `order`, and then by name. Only the name, the value and the create revision are
  // kept. REQUIRES: `order` has the same size in every call.
  absl::Status Add(const std::string& order, const UndoKey& key);
  absl::Status Finish() { return rows_.Finish(); }
  uint64_t count() const { return rows_.count(); }
  // Visits the keys in sorted order, and shows "ACTIVITY: 3 of 7 keys" in `progress`.
  absl::Status Visit(const std::string& activity, UndoProgress& progress,
                     absl::FunctionRef<absl::Status(std::string_view order, UndoKey key)> visit) const;

 private:
  storage::SortedRows rows_;
  size_t order_bytes_ = 0;
};

// Call Add for each key, then Create, then Check. Create and Check print what has happened to `progress`. An error from
// either means that the result is not what the plan has shown to the operator.
class UndoWriter {
 public:
  // A family with more than `transaction_bytes_max` is written in parts, owners first.
  UndoWriter(const storage::ScratchFile& scratch, size_t transaction_bytes_max, LiveKeys& live, UndoProgress& progress)
      : keys_(scratch), transaction_bytes_max_(transaction_bytes_max), live_(live), progress_(progress) {}

  // Queues a key to create. `decision` is the result of UndoRules::Conclude.
  absl::Status Add(const UndoKey& key, const UndoDecision& decision);
  uint64_t count() const { return keys_.count(); }

  // Writes the queued keys. Skips a key that exists by now or is too large, and stops at any other failure.
  absl::Status Create();
  // Waits 30 s, and checks that the created keys still exist; a cancellation skips this wait and this check. Fails if
  // Create has skipped a key as too large. Also fails if someone else has created a key before Create could, or has
  // deleted a key since. These two cases are no failure for a key that controllers are expected to replace, such as a
  // pod. REQUIRES: Create has succeeded.
  absl::Status Check();

 private:
  absl::Status Write();
  absl::Status WriteTogether(std::span<const UndoKey> keys);
  absl::Status CreateAbsent(std::span<const UndoKey> keys, size_t first);
  // Whether the key at `index` of the sorted order exists. If so, records whether it is the archived object.
  absl::StatusOr<bool> NotePresent(const UndoKey& key, size_t index);
  absl::Status Observe();

  SortedKeys keys_;
  const size_t transaction_bytes_max_;
  LiveKeys& live_;
  UndoProgress& progress_;
  std::vector<bool> is_replaceable_;  // UndoDecision::is_replaceable of each key so far, in sorted order
  std::vector<int64_t> created_at_;   // the revision of each key that was tried; 0: it was not created
  KeySample too_large_, overtaken_, vanished_, replaced_;
};

}  // namespace regent::server
