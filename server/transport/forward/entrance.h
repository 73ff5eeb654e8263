// Where a member receives forwarded calls (relay.h): gRPC on the peer port, over TLS with the keys of the cluster. These connections
// have an RPC engine of their own, which no other client reaches. It starts with the first connection.
//
// Threads: any.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/base/net/byte_stream.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/grpc/rpc_engine.h"

namespace regent::server {

class Entrance {
 public:
  struct Parts {
    RpcEngine::Options engine;  // with the methods of a Relay
    std::function<bool(std::string_view key)> admits;
  };

  // `metrics` must outlive the entrance, and the entrance all calls.
  Entrance(Parts parts, Metrics& metrics) : parts_(std::move(parts)), metrics_(metrics) {}

  // `key`: of the other side. Closes the connection if the key is not admitted.
  void Add(ByteStream stream, const std::string& key);
  // Tells the nodes to use other members, and ends their calls after a moment. Required before the destruction.
  void Shutdown();

 private:
  const Parts parts_;
  Metrics& metrics_;
  Mutex mutex_;
  std::unique_ptr<RpcEngine> engine_ ABSL_GUARDED_BY(mutex_);
  bool is_shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
