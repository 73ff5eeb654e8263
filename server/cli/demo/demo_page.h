// A small reverse proxy for the status page of `regent demo`, a local cluster for trying out failures. Each node serves
// the page, but the user may kill any node. So the browser gets one stable address, which relays the page of a running
// node, as a load balancer would.
//
// Owner: the main thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include "absl/status/status.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/pool.h"
#include "server/transport/front/listener.h"

namespace regent::server {

class DemoPage {
 public:
  // Starts listening on 127.0.0.1. Without a `port`, it uses 2390, or a free port if 2390 is taken.
  absl::Status Open(std::optional<uint16_t> port);

  // The address for the browser. REQUIRES: Open has succeeded.
  std::string url() const { return "http://" + ToText(listener_->addresses().front()); }
  // Chooses the node whose page is relayed from now on.
  void SetSource(const SocketAddress& node) { source_port_ = node.port; }

 private:
  HttpResponse Relay(const std::string& target) const;

  std::atomic<uint16_t> source_port_ = 0;
  std::atomic<int> waiting_count_ = 0;
  Metrics metrics_;
  Pool relays_{"relays", 4};
  std::unique_ptr<Listener> listener_;
};

}  // namespace regent::server
