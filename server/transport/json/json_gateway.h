// Serves the methods as JSON over HTTP, with the paths of etcd's gateway, such as POST /v3/kv/put. It
// converts a request's JSON to a protobuf message, calls the same method as for gRPC, and converts the response to
// JSON. For the format, see api/contract/message_json.h.
//
// Errors: {"code":…,"message":…} with the HTTP status for the gRPC code.
//
// Metadata from HTTP headers: Authorization becomes `authorization`; Grpc-Metadata-<name> becomes <name>; the standard
// request headers (RFC 9110) and some others become `grpcgateway-<name>`.
//
// The limits and checks of the methods apply, as does the RPC engine's limit on the size of a message. For streams, see
// json_stream.h. Methods that take a stream of requests are also served over a WebSocket (json_upgrade.h).
//
// Threads: Handle may be called from any thread. Conversions and methods run on `executor`, so that they do not block
// the thread that reads the sockets. The response is delivered on the executor, too.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "api/service/call.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/metrics.h"
#include "server/base/runtime/request_memory.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class JsonGateway {
 public:
  struct Options {
    std::vector<api::Method> methods;  // the same as those of the RPC engine
    size_t message_bytes_max = 2 * 1024 * 1024;
    std::shared_ptr<ResponseMemory> response_memory = std::make_shared<ResponseMemory>();
    std::shared_ptr<RequestMemory> request_memory = std::make_shared<RequestMemory>();
  };

  // `executor` must outlive the gateway and all calls.
  JsonGateway(Options options, Loop& executor, Metrics& metrics);
  ~JsonGateway();

  // Calls `done` exactly once, unless the executor has been stopped.
  using Done = absl::AnyInvocable<void(HttpResponse)>;
  void Handle(const HttpRequest& request, Done done);

  // The body size that a listener must accept, so that the JSON of every message of up to `message_bytes` fits.
  static constexpr size_t BodyBytesMax(size_t message_bytes) { return message_bytes * 3 / 2 + 64 * 1024; }

 private:
  class Served;
  const std::shared_ptr<Served> served_;
};

}  // namespace regent::server
