// The composition root: starts a node, runs it as a member or a spare, and stops it. Only main knows it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/app/process/node_server.h"
#include "server/base/config/settings.h"
#include "server/startup/start/ending_rules.h"

namespace regent::server {

// What the server needs from its process. All but `node`, `recent_log` and `restart` are called on the thread of RunServer.
struct ServerEvents {
  NodeServer::Events node;
  // Repeatedly, while the start waits for the given reason. False: the process is to end.
  std::function<bool(const std::string& why)> may_wait;
  // Waits for the given time, or until the process is to end.
  std::function<void(Duration)> sleep;
  // The server begins to stop. kGoOn: because `node.await` has said so.
  std::function<void(const Ending&)> on_stopping;
  // The end of this process's log.
  std::function<std::string()> recent_log;
  // Replaces the process at once. Returns only if that fails.
  std::function<void()> restart;
};

// Returns the ending when the server has stopped. An error says why it could not start and what to
// do. An ending of the kind kFail or kAbandon ends the process instead.
absl::StatusOr<Ending> RunServer(const Settings& settings, const ServerEvents& events);

}  // namespace regent::server
