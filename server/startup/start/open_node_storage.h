// The start of a node in a process of its own.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Runs a Starter (starter.h) on this thread, until the node can run. `may_wait` is called at least ten times a second while the
// start waits for the given reason, and cancels it by returning false. Null: it may not wait.
absl::StatusOr<std::unique_ptr<NodeStorage>> OpenNodeStorage(
    const Settings& settings, StorageParts parts, uint64_t seed, Metrics& metrics,
    const std::function<bool(const std::string& why)>& may_wait = nullptr);

}  // namespace regent::server
