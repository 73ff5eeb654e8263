#include "server/transport/json/json_call.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/contract/status_macros.h"
#include "server/base/runtime/json_log.h"
#include "server/transport/json/json_scan.h"
#include "server/transport/json/json_shape.h"

namespace regent::server {
namespace {

int HttpStatus(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kOk:
      return 200;
    case absl::StatusCode::kCancelled:
      return 499;
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kOutOfRange:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
      return 503;
    case absl::StatusCode::kDeadlineExceeded:
      return 504;
    default:
      return 500;
  }
}

// The metadata key for an HTTP header; empty if the header is not passed on.
std::string MetadataName(std::string_view header) {
  static constexpr std::string_view kPrefix = "grpc-metadata-";
  static constexpr std::string_view kPassedOn[] = {"accept",
                                                   "accept-charset",
                                                   "accept-language",
                                                   "accept-ranges",
                                                   "authorization",
                                                   "cache-control",
                                                   "content-type",
                                                   "cookie",
                                                   "date",
                                                   "expect",
                                                   "from",
                                                   "host",
                                                   "if-match",
                                                   "if-modified-since",
                                                   "if-none-match",
                                                   "if-unmodified-since",
                                                   "max-forwards",
                                                   "origin",
                                                   "pragma",
                                                   "referer",
                                                   "user-agent",
                                                   "via",
                                                   "warning",
                                                   "if-schedule-tag-match"};
  if (header.substr(0, kPrefix.size()) == kPrefix) return std::string(header.substr(kPrefix.size()));
  if (std::find(std::begin(kPassedOn), std::end(kPassedOn), header) == std::end(kPassedOn)) return "";
  return "grpcgateway-" + std::string(header);
}

}  // namespace

absl::StatusOr<std::optional<std::string>> TakeJsonRequest(const api::MessageJson& json, const JsonEndpoint& endpoint,
                                                           std::string_view& body) {
  REGENT_ASSIGN_OR_RETURN(const std::string_view value, FirstJsonValue(body));
  if (value.empty()) return std::optional<std::string>();
  body.remove_prefix(static_cast<size_t>(value.end() - body.begin()));
  if (value[0] != '{') return absl::InvalidArgumentError("the request is not a JSON object");
  REGENT_RETURN_IF_ERROR(CheckJsonShape(value, *endpoint.request));
  REGENT_ASSIGN_OR_RETURN(std::string message, json.Parse(*endpoint.request, std::string(value)));
  return std::optional(std::move(message));
}

HttpResponse JsonResponse(int status, std::string body) {
  return {.status = status, .headers = {{"Content-Type", "application/json"}}, .body = std::move(body)};
}

HttpResponse ErrorResponse(const absl::Status& status) {
  const std::string message(status.message());
  HttpResponse response =
      JsonResponse(HttpStatus(status.code()), "{\"code\":" + std::to_string(static_cast<int>(status.code())) +
                                                  ",\"message\":" + JsonString(message) + "}");
  if (status.code() == absl::StatusCode::kUnauthenticated) response.headers.emplace_back("WWW-Authenticate", message);
  return response;
}

JsonCall::JsonCall(const HttpHeaders& headers) {
  for (const auto& [name, value] : headers) {
    if (name == "authorization") metadata_.emplace(name, value);
    if (std::string key = MetadataName(name); !key.empty()) metadata_.emplace(std::move(key), value);
  }
}

std::optional<std::string_view> JsonCall::Metadata(std::string_view key) const {
  const auto found = metadata_.find(key);
  if (found == metadata_.end()) return std::nullopt;
  return found->second;
}

}  // namespace regent::server
