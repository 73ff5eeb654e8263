// Everything between the sockets of clients and a list of methods: the listeners, the RPC engine, the JSON gateway and the
// HTTP endpoints. It does not know what implements the methods.
//
// Threads: any, one call at a time.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/config/memory_plan.h"
#include "server/base/config/settings.h"
#include "server/transport/front/listener.h"
#include "server/transport/grpc/rpc_engine.h"
#include "server/transport/json/json_gateway.h"

namespace regent::server {

// Large enough to read every value that can be written, also as JSON.
size_t ResponseMemoryBytes(const Settings& settings, const MemoryPlan& memory);

// For the large requests in progress. The leader's limit on uncommitted entries has room for those of eight members.
size_t RequestMemoryBytes(const Settings& settings, const MemoryPlan& memory);

// Each scrape shows their use.
void ShowBudgets(std::shared_ptr<const RequestMemory> requests, std::shared_ptr<const ResponseMemory> responses,
                 std::shared_ptr<const ClientMemory> clients, Metrics& metrics);

// Larger messages are refused unread.
size_t MessageBytesMax(const Settings& settings);

RpcEngine::Options MakeEngineOptions(const Settings& settings, std::vector<api::Method> methods);

class Front {
 public:
  struct Parts {
    std::vector<api::Method> methods;
    api::Health& health;
    Loop& calls;  // runs the calls that arrive as JSON
    std::vector<ListenAddress> client_addresses, metrics_addresses;
    std::shared_ptr<ResponseMemory> response_memory;
    std::shared_ptr<RequestMemory> request_memory;
    // As in HttpEndpoints::Options.
    HttpHandler status;
    std::function<void(absl::AnyInvocable<void()>)> refresh_metrics;
    std::shared_ptr<ClientMemory> client_memory = std::make_shared<ClientMemory>();
  };

  // Connections wait until they are served. An error names the address or the certificate. Everything that is passed by
  // reference must outlive the front.
  static absl::StatusOr<std::unique_ptr<Front>> Open(const Settings& settings, Parts parts, Metrics& metrics);

  void ServeMetrics();
  void ServeClients();
  const std::vector<ListenAddress>& client_addresses() const { return listener_->addresses(); }

  // The end has two steps, between which the owner answers or fails the calls in progress. After the first,
  // clients send no new call on their connections, where it could only fail.
  void StopAccepting();
  void Shutdown();

 private:
  Front() = default;
  absl::Status OpenListeners(const Settings& settings, Parts parts, Metrics& metrics);

  std::unique_ptr<RpcEngine> engine_;
  std::unique_ptr<JsonGateway> gateway_;
  std::unique_ptr<HttpEndpoints> endpoints_;
  std::unique_ptr<Listener> metrics_listener_;  // null: no address for metrics is configured
  std::unique_ptr<Listener> listener_;
};

}  // namespace regent::server
