// Saves the latest writes when Raft's log has been destroyed under a running process.
//
// A process whose log fails must exit. The store has no write-ahead log of its own, so the next start usually recovers
// the unflushed writes by replaying Raft's log. But if another program has deleted or truncated a log segment, the
// store's memory has the only copy of the latest writes on this machine.
#pragma once

#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// Flushes the store to disk if a log segment is lost. Call it on the log loop, before the process exits. It flushes
// twice, because further entries may be applied during the first flush.
inline void FlushIfLogIsLost(storage::LogStore& log, storage::StateMachine& store) {
  if (!log.FindLostSegment().empty() && store.Flush().ok()) store.Flush().IgnoreError();
}

}  // namespace regent::server
