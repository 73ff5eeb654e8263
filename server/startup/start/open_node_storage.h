// The blocking entry point through which the real server starts a node: it examines the data directory, creates, joins
// or repairs as needed, and returns the open storage. The steps themselves are asynchronous (starter.h), so that the
// simulation can run them, too.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Runs a Starter on this thread, until the node can run or the start fails. The start may have to wait, for example for
// a lock or for the cluster. Meanwhile, `may_wait` is called with the reason at least ten times a second, and cancels
// the start by returning false. If `may_wait` is null, a start that has to wait is cancelled. `seed` must be random.
absl::StatusOr<std::unique_ptr<NodeStorage>> OpenNodeStorage(
    const Settings& settings, StorageParts parts, uint64_t seed, Metrics& metrics,
    const std::function<bool(const Obstacle&)>& may_wait = nullptr);

}  // namespace regent::server
