// The archive's state as applied on this member, and the history that is not archived yet.
//
// Compactions never wait for the archive. Instead, each member freezes its rows at each compaction and each restore point, and releases
// them when the archive has passed them. So a new leader has the events, too. Frozen rows keep disk space, so they last at
// most ten minutes, and survive neither a full disk nor a restart. Events that are gone by then become a hole.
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

  // On the apply loop, before the purge goes on: the archive's rows or the compacted revision have changed, or a snapshot has
  // replaced the store.
  void OnApplied(bool is_replaced);
  // The history up to this restore point of `timeline` is not needed any more. Also releases what is too old.
  void Release(uint64_t timeline, const storage::RestorePoint& through);

  std::shared_ptr<const storage::ArchiveState> state() const;  // never null
  // Oldest first, and the present rows last. Empty if the timeline has ended. It may wait for the disk.
  std::vector<storage::FrozenStore> Stores(uint64_t timeline) const;

 private:
  struct Kept {
    storage::FrozenStore store;
    uint64_t restore_point = 0;  // the number of the newest one
    int64_t compacted = 0;       // later rows lack nothing above it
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
