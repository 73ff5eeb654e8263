// One address for the status page of `regent demo`, which outlasts every node. It relays the page of a running node, as a
// load balancer would.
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
  // Without a port, it prefers 2390 and otherwise takes a free one.
  absl::Status Open(std::optional<uint16_t> port);

  std::string url() const { return "http://" + ToText(listener_->addresses().front()); }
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
