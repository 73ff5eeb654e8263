// Counts and logs requests and connections that the server refuses because they break a protocol rule or a limit. Such
// a client often sees only a broken connection, so the server's log must name the cause.
//
// The metric regent_client_refused_total counts every refusal. The log has at most one line per reason in ten seconds,
// with the number of refusals omitted since the last one, so that a client cannot flood it.
//
// Threads: any.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>

#include "server/base/runtime/metrics.h"

namespace regent::server {

enum class ClientRefusal : uint8_t {
  kHttp2Request,        // a request violates HTTP/2: its stream is reset
  kGrpcRequest,         // a request is not a gRPC call: answered with an HTTP error
  kHttp2Connection,     // a connection violates HTTP/2 or exceeds a limit: closed
  kHttpRequest,         // an HTTP/1 request is invalid or exceeds a limit: answered with an HTTP error
  kHttpHost,            // the Host header is not in --host-whitelist
  kWrongProtocol,       // HTTP/1 on an address that only serves gRPC, or the reverse: the connection is closed
  kTlsHandshake,        // a TLS handshake failed, or the client's certificate is not allowed: closed
  kTooManyConnections,  // the connection that has been idle for the longest time is closed
  kTooMuchMemory,       // the connection whose request or response is taking the longest is closed
};

class ClientRefusals {
 public:
  // Creates the metric's time series for all reasons, at zero. `metrics` must outlive this object.
  explicit ClientRefusals(Metrics& metrics);

  // `detail` describes the problem. It is logged, so it must not contain secrets. `peer` is the client's address.
  void Add(ClientRefusal reason, std::string_view detail, std::string_view peer);

 private:
  static constexpr size_t kReasons = 9;
  struct Series {
    Counter* total = nullptr;
    std::atomic<int64_t> next_line_at{0};  // steady clock, in its ticks
    std::atomic<uint64_t> unlogged{0};
  };
  std::array<Series, kReasons> series_;
};

}  // namespace regent::server
