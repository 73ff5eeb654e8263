// Where a member receives the calls of spares: gRPC on the peer port, over TLS with the keys of the cluster.
//
// A spare is trusted like a member: it says who its client is. So these connections have an RPC engine of their own, which no
// other client reaches. It starts with the first connection. The key is checked for each connection, each call, and each
// message of a stream, so a removed spare loses its access at once.
//
// Threads: any.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "api/service/backend.h"
#include "server/net/byte_stream.h"
#include "server/rpc/grpc/rpc_engine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/mutex.h"
#include "server/spare/spare_wire.h"

namespace regent::server {

class Entrance {
 public:
  struct Parts {
    RpcEngine::Options engine;  // with the methods for clients
    api::Health& health;
    std::function<bool(std::string_view key)> admits;
    std::function<void(std::string key, SpareReport, SpareDone)> on_report;
    std::function<void(std::string_view key, ControlCall, HttpDone)> on_control;
  };

  // `metrics` must outlive the entrance, and the entrance all calls.
  Entrance(Parts parts, Metrics& metrics) : parts_(std::move(parts)), metrics_(metrics) {}

  // `key`: of the other side. Closes the connection if the key is not admitted.
  void Add(ByteStream stream, const std::string& key);
  // Tells the spares to use other members, and ends their calls after a moment. Required before the destruction.
  void Shutdown();

 private:
  api::Method Relay(api::Method method) const;
  std::vector<api::Method> OwnMethods() const;

  const Parts parts_;
  Metrics& metrics_;
  Mutex mutex_;
  std::unique_ptr<RpcEngine> engine_ ABSL_GUARDED_BY(mutex_);
  bool is_shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
