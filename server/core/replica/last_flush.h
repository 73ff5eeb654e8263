// A process whose log fails must end. Usually its next start replays the log. But if another program has deleted or truncated a
// segment, the store's memory has the only copy of the latest writes on this machine.
#pragma once

#include "storage/log/log_store.h"
#include "storage/state/state_machine.h"

namespace regent::server {

// On the log loop, before the process ends. The second flush takes the entries that were applied during the first one.
inline void FlushIfLogIsLost(storage::LogStore& log, storage::StateMachine& store) {
  if (!log.FindLostSegment().empty() && store.Flush().ok()) store.Flush().IgnoreError();
}

}  // namespace regent::server
