// A node whose start is complete, with its listeners: a member (member_server.h) or a spare (spare_server.h).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/admin/control_socket.h"
#include "server/base/config/settings.h"
#include "server/base/runtime/client_memory.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/request_memory.h"
#include "server/base/runtime/response_memory.h"
#include "server/startup/start/ending.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

class NodeServer {
 public:
  struct Events {
    // On another thread: the node is ready to serve client requests, and the listeners accept connections. On a full disk
    // this may take long, and Stop may be called first. The URLs are for clients on this machine.
    std::function<void(const std::vector<std::string>& client_urls)> on_serving;
    // On another thread: the node has waited for a quorum for some time. Until on_serving, it answers only what needs none.
    std::function<void()> on_waiting_for_quorum;
    // Waits until the file descriptor is readable, or until the process is asked to end.
    std::function<void(int fd)> await;
  };
  // Everything must outlive the server.
  struct Parts {
    const Settings& settings;
    const Events& events;
    NodeStorage& storage;
    Lifetime& lifetime;
    Metrics& metrics;
    std::shared_ptr<ResponseMemory> response_memory;
    std::shared_ptr<RequestMemory> request_memory;
    std::shared_ptr<ClientMemory> client_memory;
    ControlSocket* control_socket = nullptr;  // null: it could not be opened
    uint64_t seed = 0;                        // random
  };

  virtual ~NodeServer() = default;  // REQUIRES: Stop has returned true

  // A member first waits until the cluster keeps its quorum without it (server/healing/health/stop_permission.h). Then stops accepting
  // connections, drains requests, flushes and closes. False: the disk of --backup-dir does not respond to a thread, which
  // still uses the server. All data is safe, and the process can end.
  virtual bool Stop() = 0;
};

}  // namespace regent::server
