// HTTP/1 requests and responses: a parser for request headers, with hard limits, and a writer for responses.
//
// The parser accepts what Go's net/http accepts, because etcd's clients rely on it: lines that end with a bare line
// feed, header values continued on a line that begins with a space, and repeated identical lengths. It also refuses
// what Go refuses: a space before the colon, conflicting lengths, and transfer encodings other than "chunked".
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"

namespace regent::server {

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

class HttpChannel;

// As the response to HttpRequest::wants_web_socket, this status makes the connection a WebSocket for the request's channel.
inline constexpr int kSwitchingProtocols = 101;

// Tells whether the handler of a path can read the body of a POST while it arrives.
using ReadsOpenBody = bool (*)(std::string_view path);

struct HttpRequest {
  std::string method;
  std::string target;                                      // as received: path and query, without the host
  std::string path;                                        // decoded, without the query
  std::vector<std::pair<std::string, std::string>> query;  // decoded, in order; "?verbose" has an empty value
  HttpHeaders headers;                                     // names are in lower case
  std::string body;
  bool keep_alive = true;                // keep the connection open after the response
  bool is_1_0 = false;                   // HTTP/1.0
  bool is_secure = false;                // received over TLS
  std::string certificate_name;          // see Call::certificate_name
  std::shared_ptr<HttpChannel> channel;  // set by the connection
  std::shared_ptr<const void> memory;    // the request counts against its budget for as long as a copy of this exists
  bool has_open_body = false;            // `body` is empty; it follows as the input of `channel`
  bool wants_web_socket = false;         // HTTP/1 only

  std::optional<std::string_view> Header(std::string_view lower_case_name) const;  // the first one with this name
  bool HasQuery(std::string_view name) const;
  std::string_view Query(std::string_view name) const;  // the first value; empty if absent
  bool IsFromBrowser() const;                           // accepts HTML explicitly, which other clients do not
};

// An invalid request. The server responds with an error and closes the connection, as it cannot tell where the next
// request begins.
struct HttpRefused {
  int status = 400;
  std::string_view why;  // a string literal
};

struct HttpResponse {
  int status = 200;
  HttpHeaders headers;  // without Content-Length and Connection, which the writer adds
  std::string body;
  bool is_streamed = false;           // the body follows through the request's channel
  std::string_view subprotocol = {};  // of a WebSocket; a string literal

  static HttpResponse Text(int status, std::string body);  // like Go's http.Error: plain text, nosniff, newline
  static HttpResponse Refusal(const HttpRefused& refused);
};

// Handles a request. Calls `done` exactly once, before it returns or later, on any thread.
using HttpDone = absl::AnyInvocable<void(HttpResponse)>;
using HttpHandler = std::function<void(const HttpRequest& request, HttpDone done)>;

struct HttpLimits {
  size_t head_bytes_max = 1024 * 1024;  // request line and headers; Go's limit
  size_t headers_max = 10'000;
  size_t body_bytes_max = 64 * 1024;
  ReadsOpenBody reads_open_body = nullptr;  // null: never. An open body has no limit
};

// The request line and headers of a request, with what they say about the body.
struct HttpHead {
  HttpRequest request;
  size_t body_bytes = 0;  // if not chunked
  bool is_chunked = false;
  bool expects_continue = false;  // the client waits for "100 Continue" before it sends the body
};

// Parses the target of a request: sets its target, path and query. REQUIRES: the method is set. Returns false if the
// target is malformed.
bool ParseHttpTarget(std::string_view target, HttpRequest& request);

// Parses the request line and the headers. `text` ends with the empty line after them.
std::variant<HttpHead, HttpRefused> ParseHttpHead(std::string_view text, const HttpLimits& limits);

// Encodes the response to `request`. The response to a HEAD request has the length of the body but not the body itself.
// A streamed body follows in chunks, or with HTTP/1.0 until the connection closes.
std::string EncodeHttpResponse(const HttpResponse& response, const HttpRequest& request);

}  // namespace regent::server
