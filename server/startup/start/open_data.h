// Opens the reserve, the log and the store of a data directory that is locked and has an owner.
#pragma once

#include <vector>

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Creates them if the directory is not complete, and then completes it. `first_members`: of a new cluster; otherwise empty.
absl::Status OpenData(const StorageParts& parts, const std::vector<api::Member>& first_members, uint64_t seed,
                      Metrics& metrics, NodeStorage& opened);

// As in etcd, the data on disk determines the members, and --initial-cluster counts only for an empty data directory.
// Warns if the flag names other members, so that the operator notices that it has no effect.
absl::Status WarnOfIgnoredCluster(const Settings& settings, NodeStorage& opened);

// The first part of OpenData: everything but the store.
absl::Status OpenLog(const StorageParts& parts, uint64_t seed, Metrics& metrics, NodeStorage& opened);

}  // namespace regent::server
