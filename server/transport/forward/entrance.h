// The server side of forwarding. Nodes that cannot answer their clients themselves, such as spares (nodes without
// data), forward the calls to a member. They connect to the member's peer port and speak gRPC, over TLS with the public
// keys by which the cluster knows its nodes. The Entrance takes over these connections.
//
// Forwarding nodes are trusted to name their clients (relay.h), so their connections have an RPC engine (a gRPC server)
// of their own, which no other client can reach. The engine starts with the first connection.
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
    RpcEngine::Options engine;                         // with the methods of a Relay
    std::function<bool(std::string_view key)> admits;  // whether the key belongs to a node of the cluster
  };

  // `metrics` must outlive the Entrance, and the Entrance must outlive all calls.
  Entrance(Parts parts, Metrics& metrics) : parts_(std::move(parts)), metrics_(metrics) {}

  // Serves a connection whose TLS handshake is complete. `key` identifies the public key of the other side. Closes the
  // connection if the key is not admitted.
  void Add(ByteStream stream, const std::string& key);
  // Tells the connected nodes to use other members, and ends their calls after 100 ms. Required before the destruction.
  void Shutdown();

 private:
  const Parts parts_;
  Metrics& metrics_;
  Mutex mutex_;
  std::unique_ptr<RpcEngine> engine_ ABSL_GUARDED_BY(mutex_);
  bool is_shut_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace regent::server
