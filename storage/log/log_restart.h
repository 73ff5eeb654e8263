// Replaces a log that no longer opens by an empty one that continues behind a store. The member thereby forgets entries that
// it has acknowledged, so this is only for a member that continues its cluster alone (server/startup/start/recovery_steps.h).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "raft/types.h"
#include "storage/disk/files.h"
#include "storage/log/log_store.h"

namespace regent::storage {

// `base`: the last entry that the store has applied. The new log has the highest of `term` and the former term, if that is
// readable. Former segments that are not empty get the suffix ".damaged", because they may hold the only copy of some writes.
// After a crash, the call can be repeated.
[[nodiscard]] absl::Status RestartLog(Files& files, const std::string& directory, LogIdentity identity,
                                      const LogOptions& options, raft::LogEnd base, raft::Term term);

}  // namespace regent::storage
