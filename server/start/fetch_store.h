// Runs StoreCopy (server/replica/store_copy.h) during a start, with a transport and threads of its own. The transport accepts
// only the members in the member file, and ignores Raft.
#pragma once

#include <string>

#include "server/start/node_storage.h"

namespace regent::server {

// Blocks, and tells `parts.pause` what it waits for; `why` names the damage. REQUIRES: OpenLog has filled `opened`. Errors:
// those of StoreCopy; Cancelled if the process is to end.
absl::StatusOr<storage::SnapshotFacts> FetchStore(const Settings& settings, const MemberFile& file,
                                                  const std::string& why, const StorageParts& parts, uint64_t seed,
                                                  Metrics& metrics, NodeStorage& opened);

}  // namespace regent::server
