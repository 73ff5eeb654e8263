// Keeps changes readable for the archive (the cluster's continuous backup) after a compaction has removed them from the
// store. It also publishes the archive's replicated state, as applied on this member, to other threads.
//
// Compactions never wait for the archive, so they may delete changes that are not uploaded yet. Each member therefore
// takes a snapshot of its storage engine (a FrozenStore) at each compaction and at each restore point (a revision up to
// which the cluster has agreed to archive). It releases a snapshot when the archive has its changes. Followers do the
// same, so that a new leader has these changes, too.
//
// Snapshots hold on to disk space, so they are kept for at most `kept_for` (ten minutes), and survive neither a full
// disk nor a restart. Changes that are lost in this way leave a hole in the archive, a period that cannot be restored.
//
// Threads: any, except where a function says otherwise.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"
#include "storage/archive/series_writer.h"
#include "storage/state/state_machine.h"

namespace regent::server {

class KeptHistory {
 public:
  KeptHistory(const storage::StateMachine& store, const Loop& clock, Duration kept_for)
      : store_(store), clock_(clock), kept_for_(kept_for) {}

  // Reloads the archive's state, and takes a snapshot if one is needed. Call it on the apply loop, whenever the
  // archive's state or the compacted revision has changed, or Raft has replaced the whole store (`is_replaced`). Call
  // it before the store deletes the compacted rows, so that the snapshot still has them.
  void OnApplied(bool is_replaced);
  // Releases the snapshots that are needed only up to the restore point `through`, and those older than `kept_for`.
  // Does nothing unless `timeline`, the ID of one run of the archive, is the current one.
  void Release(uint64_t timeline, const storage::RestorePoint& through);

  std::shared_ptr<const storage::ArchiveState> state() const;  // never null
  // Returns the kept snapshots, oldest first, followed by a snapshot of the current store. Empty if `timeline` is no
  // longer the current one. May block on the disk.
  std::vector<storage::FrozenStore> Stores(uint64_t timeline) const;

 private:
  struct Kept {
    storage::FrozenStore store;
    uint64_t restore_point = 0;  // the number of the newest restore point in the snapshot
    int64_t compacted = 0;       // the snapshot's compacted revision; later snapshots lack nothing above it
    MonotonicTime since;
  };

  const storage::StateMachine& store_;
  const Loop& clock_;
  const Duration kept_for_;
  int64_t compacted_ = 0;  // owned by the apply loop
  mutable Mutex mutex_;
  std::shared_ptr<const storage::ArchiveState> state_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<storage::ArchiveState>();
  std::deque<Kept> kept_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
