// The copier's way to get what no watch can bring: a snapshot of etcd, or a list of kine's keys. The function blocks.
#pragma once

#include "server/move/move_lead.h"
#include "storage/follow/snapshot_copy.h"

namespace regent::server {

struct FullCopy {
  SourceMember member;
  int64_t newest = 0;  // its revision, read linearizably and after the store's
  storage::MoveState state;
  storage::SendRevisions send;
};

// Copies the users. In an incomplete state, it also copies the keys, and then lets the cluster follow.
absl::Status MakeFullCopy(MoveJob& job, MoveLead& lead, const FullCopy& copy);

}  // namespace regent::server
