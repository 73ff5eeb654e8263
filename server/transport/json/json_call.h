// The JSON gateway offers the gRPC API as JSON over HTTP, like etcd's grpc-gateway. This file has what the gateway's
// unary and streaming calls share: the conversion of JSON requests to protobuf, of HTTP headers to gRPC metadata, and
// of errors to HTTP responses.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "api/contract/message_json.h"
#include "api/service/call.h"
#include "server/transport/grpc/method_table.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

// A gRPC method, with the protobuf types of its messages.
struct JsonEndpoint {
  ServedMethod* method = nullptr;
  const google::protobuf::Descriptor* request = nullptr;
  const google::protobuf::Descriptor* response = nullptr;
  bool has_many_requests = false;   // the client streams
  bool has_many_responses = false;  // the server streams
};

// Removes the first JSON value from `body`, and returns it as the endpoint's encoded protobuf request. nullopt: only
// whitespace is left. Returns an error if the value is not a valid request.
absl::StatusOr<std::optional<std::string>> TakeJsonRequest(const api::MessageJson& json, const JsonEndpoint& endpoint,
                                                           std::string_view& body);

// Estimates the memory for converting a protobuf message, during which the message and its JSON exist at the same time.
constexpr size_t JsonMemoryBytes(size_t message_bytes) { return message_bytes * 5 / 2; }

// Returns a response with this HTTP status and the content type of JSON.
HttpResponse JsonResponse(int status, std::string body);
// Returns the body {"code":…,"message":…} with the HTTP status that corresponds to the gRPC code.
HttpResponse ErrorResponse(const absl::Status& status);

// The base class of the gateway's calls. It derives the gRPC metadata from the headers of an HTTP request. The call has
// no deadline.
class JsonCall : public api::Call {
 public:
  explicit JsonCall(const HttpHeaders& headers);

  std::optional<std::string_view> Metadata(std::string_view key) const override;
  api::MonotonicTime deadline() const override { return api::MonotonicTime::max(); }

 private:
  std::map<std::string, std::string, std::less<>> metadata_;  // the first value for each name
};

}  // namespace regent::server
