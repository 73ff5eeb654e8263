// A last resort for a member whose Raft log is too damaged to open: replaces the log by an empty one that continues
// after the last entry in the member's store. The member thereby forgets entries that it has acknowledged, which Raft
// does not allow. So this is only for disaster recovery, in which one member continues its cluster alone
// (server/startup/start/recovery_steps.h).
#pragma once

#include <string>

#include "absl/status/status.h"
#include "raft/types.h"
#include "storage/disk/files.h"
#include "storage/log/log_store.h"

namespace regent::storage {

// `directory` holds the log, and `base` is the last entry that the store has applied. The new log's term is the highest
// of `term`, the term of `base`, and the old log's term, if that is readable. Old segments that are not empty are kept
// with the suffix ".damaged", because they may hold the only copy of some writes. After a crash, the call can be
// repeated.
[[nodiscard]] absl::Status RestartLog(Files& files, const std::string& directory, LogIdentity identity,
                                      const LogOptions& options, raft::LogEnd base, raft::Term term);

}  // namespace regent::storage
