// The composition root: creates the loops, the log, the store, the node, the services and the front,
// and ends them in the right order. It knows all components, and only main knows it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/settings.h"

namespace regent::server {

class Server {
 public:
  struct Events {  // the first four are called on another thread, and on_restart perhaps repeatedly
    // The node is ready to serve client requests, and the listeners accept connections. On a full disk this may take
    // long, and Stop may be called first. The URLs are for clients on this machine.
    std::function<void(const std::vector<std::string>& client_urls)> on_serving;
    // The node has waited for a quorum for some time. Until on_serving, it answers only what needs none.
    std::function<void()> on_waiting_for_quorum;
    // This member was removed from the cluster for good. The owner should stop the server.
    std::function<void()> on_removed;
    // The owner should stop the server, and then replace the process by a new one with the same arguments.
    std::function<void()> on_restart;
    // Waits for the given time. Start calls it repeatedly while another process uses the data directory, or while the
    // cluster of --join cannot be reached; `why` says so. False: the process is to end. Start then returns an error.
    std::function<bool(std::chrono::milliseconds, const std::string& why)> pause;
    // Waits until the file descriptor is readable, or until the process is to end at once. Stop calls it while the
    // cluster needs this member.
    std::function<void(int fd)> await;
  };

  // Opens everything. An error says what is wrong and what to do, and nothing is running then. A disk that fails later
  // ends the process.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const Settings& settings, Events events);

  virtual ~Server() = default;  // REQUIRES: Stop has returned true

  // Waits until the cluster keeps its quorum without this member (server/members/stop_permission.h). Then stops accepting
  // connections, drains requests, flushes and closes. False: the disk of --backup-dir does not respond to a thread, which
  // still uses the server. All data is safe, and the process can end.
  virtual bool Stop() = 0;
};

}  // namespace regent::server
