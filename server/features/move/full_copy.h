// The copier's way to get what no watch can bring: a snapshot of etcd, or a list of kine's keys. The function blocks.
#pragma once

#include "server/features/move/move_lead.h"
#include "storage/follow/snapshot_copy.h"

namespace regent::server {

struct FullCopy {
  SourceMember member;
  int64_t newest = 0;  // its revision, read linearizably and after the store's
  storage::MoveState state;
  bool has_keys = false;  // otherwise, only the users are copied
  storage::SendRevisions send;
};

// The store stays complete until the source's data has arrived, and has turned out to continue its history. If it does not, the
// cluster differs. After a copy of the keys, it follows.
absl::Status MakeFullCopy(MoveJob& job, MoveLead& lead, const FullCopy& copy);

}  // namespace regent::server
