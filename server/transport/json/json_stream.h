// Serves a streaming method through the JSON gateway.
//
//   request    JSON objects with any whitespace between them. An open body is read while the call runs. The end of
//              the body is a half-close: a watch continues, and a keep-alive ends after its last response.
//   response   one line for each message: {"result":{…}}. An error is the last line: {"error":{"code":…,"message":…}}.
//              Before the first message, it also sets the HTTP status.
//
// A method that is a stream only inside the server, such as Lock, answers like a unary one. The call ends when the client
// closes its connection. Messages count as unsent, and in the memory for responses, until the connection takes them.
#pragma once

#include <cstddef>
#include <memory>

#include "server/base/runtime/loop.h"
#include "server/base/runtime/request_memory.h"
#include "server/base/runtime/response_memory.h"
#include "server/transport/json/json_call.h"

namespace regent::server {

struct JsonStreamEnvironment {
  std::shared_ptr<const void> owner;  // keeps the references valid
  const JsonEndpoint& endpoint;
  const api::MessageJson& json;
  Loop& executor;  // runs the handler and the conversions
  ResponseMemory& memory;
  RequestMemory& request_memory;
  size_t message_bytes_max = 0;
  size_t object_bytes_max = 0;  // of the JSON of one request in an open body
};

// REQUIRES: the request has a channel. `done` is null if the head of the response is sent already.
void ServeJsonStream(JsonStreamEnvironment environment, HttpRequest request, HttpDone done);

}  // namespace regent::server
