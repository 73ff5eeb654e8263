// Accepts client connections on TCP and unix sockets. It peeks at the first bytes of each connection. HTTP/2
// connections go to the RPC engine; HTTP/1.1 is served here.
//
// On an address with TLS, another thread does the handshakes (tls_handshakes.h). An address can serve plain and TLS
// connections at the same time: a TLS connection does not begin with a letter.
//
// One thread with epoll owns all listening sockets and HTTP connections and never blocks. Connections passed to the RPC
// engine leave the listener for good.
//
// The limits protect memory and file descriptors. As with etcd, there are no time limits for clients. When a limit is
// exceeded, the listener closes the oldest connection: the one that has been idle for the longest time, or whose
// request or response has been in progress for the longest time. TCP keep-alive detects vanished clients.
//
// Once clients have used up their descriptors or their memory (client_memory.h), new connections come from a reserve. It serves
// probes and pages over HTTP/1.1, but neither gRPC nor the JSON API.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/base/net/socket.h"
#include "server/base/net/tls.h"
#include "server/base/runtime/client_memory.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/request_memory.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/front/http_endpoints.h"
#include "server/transport/http/client_connection.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

struct ListenAddress : SocketAddress {
  enum class Serves {
    kRpcAndHttp,  // --listen-client-urls
    kRpcOnly,     // --listen-client-urls, if --listen-client-http-urls is set, too
    kHttpOnly,    // --listen-client-http-urls
    kMetrics,     // --listen-metrics-urls: only metrics and health
  };
  enum class Security { kPlain, kTls, kBoth };
  Serves serves = Serves::kRpcAndHttp;
  Security security = Security::kPlain;

  bool serves_rpc() const { return serves == Serves::kRpcAndHttp || serves == Serves::kRpcOnly; }
  bool serves_http() const { return serves != Serves::kRpcOnly; }
};

class Listener {
 public:
  struct Options {
    std::vector<ListenAddress> addresses;
    size_t http_body_bytes_max = 64 * 1024;      // per request
    size_t http_bytes_max = 256 << 20;           // for all requests together, and again for all responses
    size_t idle_connections_max = 64 * 1024;     // connections that wait for their first or next request
    std::chrono::seconds closing_timeout{5};     // for the client to close its side after the server has closed
    std::chrono::seconds handshake_timeout{10};  // for TLS
    std::optional<TlsOptions> tls;               // set if an address has TLS
    bool certificates_name_users = false;        // see Call::certificate_name
    std::shared_ptr<ResponseMemory> response_memory = std::make_shared<ResponseMemory>();
    std::shared_ptr<RequestMemory> request_memory = std::make_shared<RequestMemory>();
    std::shared_ptr<ClientMemory> client_memory = std::make_shared<ClientMemory>();
    bool is_for_operators = false;  // it has a reserve of its own, which is for all its connections
  };

  // Receive connections that speak HTTP/2, on any thread.
  using HandOver = std::function<void(int fd)>;  // takes ownership of the socket
  using HandOverSecure = std::function<void(ClientConnection connection)>;

  // Binds all addresses; an error names the address. Without an address with TLS, `hand_over_secure` may be null.
  // `endpoints` and `metrics` must outlive the listener.
  static absl::StatusOr<std::unique_ptr<Listener>> Open(Options options, HttpEndpoints& endpoints, Metrics& metrics,
                                                        HandOver hand_over, HandOverSecure hand_over_secure = nullptr);

  // Serves only HTTP/1.1. `handle` runs on the listener's thread and must not block; its `done` may outlive the listener.
  static absl::StatusOr<std::unique_ptr<Listener>> OpenHttp(Options options, HttpHandler handle, Metrics& metrics);

  virtual ~Listener() = default;  // stops if needed

  // The bound addresses, in the given order. A port of 0 is replaced by the actual port.
  virtual const std::vector<ListenAddress>& addresses() const = 0;

  virtual void Start() = 0;  // starts accepting connections
  virtual void Stop() = 0;   // closes the sockets and ends the thread; HTTP requests in progress are dropped
};

}  // namespace regent::server
