// Opens a member's data during its start: Raft's log, the store, and the reserve file, which sets space aside for a
// full disk. The caller must have locked the data directory (`opened.folder`) and set the member's IDs
// (`opened.facts`). OpenData and OpenLog put what they open into `opened`.
#pragma once

#include <vector>

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Opens everything. If the data directory is new, or its first start was interrupted, creates the files and then marks
// the directory as complete. `first_members` are the members of a new cluster, for the first log entry; otherwise the
// list is empty. `seed` must be random.
absl::Status OpenData(const StorageParts& parts, const std::vector<api::Member>& first_members, uint64_t seed,
                      Metrics& metrics, NodeStorage& opened);

// As in etcd, the data on disk determines the members, and --initial-cluster counts only for an empty data directory.
// Warns if the flag names other members, so that the operator notices that it has no effect.
absl::Status WarnOfIgnoredCluster(const Settings& settings, NodeStorage& opened);

// The first part of OpenData: opens everything but the store. A repair uses it when the store is damaged.
absl::Status OpenLog(const StorageParts& parts, uint64_t seed, Metrics& metrics, NodeStorage& opened);

}  // namespace regent::server
