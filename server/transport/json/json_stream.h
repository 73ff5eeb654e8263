// Serves a streaming gRPC method, such as Watch, through the JSON gateway, which offers the API as JSON over HTTP.
//
//   request    JSON objects with any whitespace between them. An *open* body, which is still arriving, is read while
//              the call runs. The end of the body is a half-close: a watch continues, and a lease keep-alive ends
//              after its last response.
//   response   one line for each message: {"result":{…}}. An error is the last line: {"error":{"code":…,"message":…}}.
//              An error before the first message also sets the HTTP status.
//
// A method that is a stream only inside the server, such as Lock, answers like a unary method. The call ends when the
// client closes its connection. Until the connection takes a response message, the message counts in Call::unsent_bytes
// and in the memory budget for responses.
#pragma once

#include <cstddef>
#include <memory>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/request_memory.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/json/json_call.h"

namespace regent::server {

struct JsonStreamEnvironment {
  std::shared_ptr<const void> owner;  // keeps the references below valid
  const JsonEndpoint& endpoint;
  const api::MessageJson& json;
  Loop& executor;  // runs the handler and the conversions
  ResponseMemory& memory;
  RequestMemory& request_memory;
  size_t message_bytes_max = 0;  // the limit of one request, as protobuf
  size_t object_bytes_max = 0;   // the limit of one request in an open body, as JSON
};

// Starts the call and returns at once. `done` receives the response's status and headers; pass null if these are sent
// already. A streamed body goes to the request's HttpChannel. REQUIRES: the request has a channel.
void ServeJsonStream(JsonStreamEnvironment environment, HttpRequest request, HttpDone done);

}  // namespace regent::server
