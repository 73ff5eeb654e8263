// During a live move (an online migration from a running etcd or kine, the *source*), the leader normally copies
// changes through a watch. A watch cannot deliver the initial data, compacted revisions, or users and roles. For those,
// the leader makes a *full copy*: it downloads a snapshot of etcd or lists all keys of kine, and proposes what the
// store lacks.
#pragma once

#include "server/features/move/move_lead.h"
#include "storage/follow/snapshot_copy.h"

namespace regent::server {

struct FullCopy {
  SourceMember member;          // the member of the source to copy from
  int64_t newest = 0;           // the revision of `member`. Read the store's revision first, then this linearizably
  storage::MoveState state;     // the state of the move when the copy begins
  bool has_keys = false;        // false: only the users and roles are copied
  storage::SendRevisions send;  // proposes one batch of revisions, and waits until it is applied
};

// Makes the copy, and blocks until it is done. The store's keys stay untouched until the source's data has arrived and
// has turned out to continue the store's history. After a copy of the keys, the move is in the phase kFollowing.
//
// If the source's data contradicts the store, the move enters the phase kDiffers, which ends the copying for good, and
// the result is Aborted. But if `copy.state` says that a full copy is unfinished (MoveState::IsIncomplete), a
// contradiction leaves the phase as it is, and the result is DataLoss.
absl::Status MakeFullCopy(MoveJob& job, MoveLead& lead, const FullCopy& copy);

}  // namespace regent::server
