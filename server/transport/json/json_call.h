// What the JSON gateway's unary and streaming calls share: the conversion of requests, metadata and errors.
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

// A method with the types of its messages.
struct JsonEndpoint {
  ServedMethod* method = nullptr;
  const google::protobuf::Descriptor* request = nullptr;
  const google::protobuf::Descriptor* response = nullptr;
  bool has_many_requests = false;
  bool has_many_responses = false;
};

// Converts the first JSON value in `body`, and removes it from there. nullopt: only whitespace is left.
absl::StatusOr<std::optional<std::string>> TakeJsonRequest(const api::MessageJson& json, const JsonEndpoint& endpoint,
                                                           std::string_view& body);

// The message and its JSON are in memory at the same time.
constexpr size_t JsonMemoryBytes(size_t message_bytes) { return message_bytes * 5 / 2; }

HttpResponse JsonResponse(int status, std::string body);
HttpResponse ErrorResponse(const absl::Status& status);

// A call with the metadata of an HTTP request.
class JsonCall : public api::Call {
 public:
  explicit JsonCall(const HttpHeaders& headers);

  std::optional<std::string_view> Metadata(std::string_view key) const override;
  api::MonotonicTime deadline() const override { return api::MonotonicTime::max(); }

 private:
  std::map<std::string, std::string, std::less<>> metadata_;  // the first value for each name
};

}  // namespace regent::server
