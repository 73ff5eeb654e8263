// The two kinds of forwarded calls. Both pass on the encoded messages, the deadline, the caller and a cancellation. A stream
// also passes on back-pressure in both directions. The response of a unary call is held as a whole.
//
// Threads: any. `client` must outlive the running calls.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "api/service/call.h"
#include "server/runtime/response_memory.h"
#include "server/spare/grpc_client.h"

namespace regent::server {

// Inside the function of an api::Method.
std::shared_ptr<Forwarded> ForwardUnary(GrpcClient& client, std::string path, const std::shared_ptr<api::Call>& call,
                                        std::string_view request);

struct ForwardedStream {
  std::shared_ptr<Forwarded> call;
  std::unique_ptr<api::StreamHandler> handler;  // keeps the client's messages until the call has started
};
// `memory` must outlive the running call.
ForwardedStream ForwardStream(GrpcClient& client, std::string path, std::shared_ptr<api::Call> call,
                              const ResponseMemory& memory);

}  // namespace regent::server
