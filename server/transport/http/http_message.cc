#include "server/transport/http/http_message.h"

#include <algorithm>
#include <cctype>

#include "server/base/runtime/percent_encoding.h"

namespace regent::server {
namespace {

constexpr size_t kMethodBytesMax = 32;

// A tchar of RFC 9110, the characters of methods and header names.
bool IsTokenChar(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view("!#$%&'*+-.^_`|~").find(c) != std::string_view::npos;
}

bool IsToken(std::string_view text) { return !text.empty() && std::all_of(text.begin(), text.end(), IsTokenChar); }

bool IsFieldChar(char c) {
  const unsigned char byte = static_cast<unsigned char>(c);
  return byte == '\t' || (byte >= 0x20 && byte != 0x7f);
}

std::string Lower(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return lower;
}

std::string_view Trim(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\t')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\t')) text.remove_suffix(1);
  return text;
}

enum class Plus { kAsIs, kIsBlank };

std::optional<std::string> DecodeTargetPart(std::string_view text, Plus plus) {
  std::string encoded(text);
  if (plus == Plus::kIsBlank) std::ranges::replace(encoded, '+', ' ');
  PercentDecoded decoded = PercentDecode(encoded);
  return decoded.is_valid ? std::optional(std::move(decoded.text)) : std::nullopt;
}

// Splits `rest` at the first `separator` and returns the part before it. Without a separator, `rest` becomes empty.
std::string_view CutAt(char separator, std::string_view& rest) {
  const size_t at = rest.find(separator);
  const std::string_view first = rest.substr(0, at);
  rest = at == std::string_view::npos ? std::string_view() : rest.substr(at + 1);
  return first;
}

// Removes the next line from `rest` and returns it without its line ending.
std::string_view CutLine(std::string_view& rest) {
  std::string_view line = CutAt('\n', rest);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

using Refused = std::optional<HttpRefused>;  // nullopt: valid

Refused ParseRequestLine(std::string_view line, HttpRequest& request) {
  const HttpRefused malformed{400, "malformed request line"};
  const size_t first = line.find(' ');
  const size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) return malformed;
  const std::string_view method = line.substr(0, first);
  const std::string_view target = line.substr(first + 1, last - first - 1);
  const std::string_view version = line.substr(last + 1);
  if (!IsToken(method) || method.size() > kMethodBytesMax) return malformed;
  if (!version.starts_with("HTTP/")) return malformed;
  if (version != "HTTP/1.1" && version != "HTTP/1.0") return HttpRefused{505, "unsupported protocol version"};
  request.is_1_0 = version == "HTTP/1.0";
  request.keep_alive = !request.is_1_0;
  request.method = std::string(method);
  const auto printable = [](char c) { return static_cast<unsigned char>(c) > 0x20 && c != 0x7f; };
  if (!std::all_of(target.begin(), target.end(), printable)) return malformed;
  if (!ParseHttpTarget(target, request)) return HttpRefused{400, "malformed path"};
  return std::nullopt;
}

Refused ParseHeaders(std::string_view head, const HttpLimits& limits, HttpRequest& request) {
  HttpHeaders& headers = request.headers;
  while (!head.empty()) {
    std::string_view line = CutLine(head);
    if (line.empty()) break;
    const bool continues = (line[0] == ' ' || line[0] == '\t') && !headers.empty();
    if (!continues && line.find(':') == std::string_view::npos) return HttpRefused{400, "a header has no colon"};
    const std::string_view name = continues ? headers.back().first : CutAt(':', line);
    const std::string_view value = Trim(line);
    if (!IsToken(name)) return HttpRefused{400, "invalid header name"};
    if (!std::all_of(value.begin(), value.end(), IsFieldChar)) return HttpRefused{400, "invalid header value"};
    if (continues) {
      headers.back().second.append(" ").append(value);
      continue;
    }
    if (headers.size() == limits.headers_max) return HttpRefused{431, "too many headers"};
    headers.emplace_back(Lower(name), std::string(value));
  }
  return std::nullopt;
}

// A plain request with a length is received first, as in etcd, because its client may not read before it has sent it all.
bool HasOpenBody(const HttpLimits& limits, const HttpHead& head) {
  const HttpRequest& request = head.request;
  if (!head.is_chunked && !head.expects_continue && request.keep_alive) return false;
  return request.method == "POST" && limits.reads_open_body != nullptr && limits.reads_open_body(request.path);
}

// Whether a header with this name has the token in its comma-separated list. Both are in lower case.
bool ListsToken(const HttpRequest& request, std::string_view header, std::string_view token) {
  for (const auto& [name, value] : request.headers) {
    if (name != header) continue;
    for (std::string_view rest = value; !rest.empty();) {
      if (Lower(Trim(CutAt(',', rest))) == token) return true;
    }
  }
  return false;
}

// Determines the length of the body. As in Go, the only supported transfer encoding is "chunked", and it overrides a
// Content-Length. A request with both is the last one on its connection, because a proxy in front of the server could
// interpret it differently (request smuggling).
Refused FindBody(const HttpLimits& limits, HttpHead& head) {
  HttpRequest& request = head.request;
  std::optional<std::string_view> coding, length;
  for (const auto& [name, value] : request.headers) {
    if (name == "transfer-encoding") {
      if (coding.has_value() && !request.is_1_0) return HttpRefused{501, "too many transfer encodings"};
      coding = value;
    } else if (name == "content-length") {
      const bool digits =
          !value.empty() && std::all_of(value.begin(), value.end(), [](char c) { return c >= '0' && c <= '9'; });
      if (!digits) return HttpRefused{400, "invalid Content-Length"};
      if (length.has_value() && *length != value) return HttpRefused{400, "more than one Content-Length"};
      length = value;
    }
  }
  if (coding.has_value()) {
    if (request.is_1_0 || length.has_value()) request.keep_alive = false;
    head.is_chunked = !request.is_1_0;
    if (head.is_chunked && Lower(*coding) != "chunked") return HttpRefused{501, "unsupported transfer encoding"};
  }
  request.has_open_body = HasOpenBody(limits, head);
  if (head.is_chunked || !length.has_value()) return std::nullopt;
  constexpr size_t kDigitsMax = 18;
  const size_t size_bytes = length->size() > kDigitsMax ? SIZE_MAX : std::stoull(std::string(*length));
  if (size_bytes > limits.body_bytes_max && !request.has_open_body) return HttpRefused{413, "the body is too large"};
  head.body_bytes = size_bytes;
  return std::nullopt;
}

// Evaluates the headers Connection, Upgrade, Expect and Host.
Refused ApplyHeaders(HttpHead& head) {
  HttpRequest& request = head.request;
  int hosts = 0;
  for (const auto& [name, value] : request.headers) {
    if (name == "host") ++hosts;
    if (name == "expect") {
      if (Lower(value) != "100-continue") return HttpRefused{417, "unknown expectation"};
      head.expects_continue = !request.is_1_0;
    }
  }
  if (ListsToken(request, "connection", "keep-alive")) request.keep_alive = true;
  if (ListsToken(request, "connection", "close")) request.keep_alive = false;
  request.wants_web_socket =
      ListsToken(request, "connection", "upgrade") && ListsToken(request, "upgrade", "websocket");
  if (hosts > 1) return HttpRefused{400, "too many Host headers"};
  if (hosts == 0 && !request.is_1_0) return HttpRefused{400, "missing required Host header"};
  return std::nullopt;
}

std::string_view ReasonPhrase(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 202:
      return "Accepted";
    case 307:
      return "Temporary Redirect";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 409:
      return "Conflict";
    case 413:
      return "Request Entity Too Large";
    case 417:
      return "Expectation Failed";
    case 421:
      return "Misdirected Request";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    case 505:
      return "HTTP Version Not Supported";
    default:
      return "Unknown";
  }
}

}  // namespace

std::optional<std::string_view> HttpRequest::Header(std::string_view lower_case_name) const {
  for (const auto& [name, value] : headers) {
    if (name == lower_case_name) return value;
  }
  return std::nullopt;
}

bool HttpRequest::HasQuery(std::string_view name) const {
  return std::any_of(query.begin(), query.end(), [name](const auto& entry) { return entry.first == name; });
}

std::string_view HttpRequest::Query(std::string_view name) const {
  for (const auto& [entry, value] : query) {
    if (entry == name) return value;
  }
  return {};
}

bool HttpRequest::IsFromBrowser() const {
  return Header("accept").value_or("").find("text/html") != std::string_view::npos;
}

HttpResponse HttpResponse::Text(int status, std::string body) {
  body += '\n';
  return HttpResponse{
      status, {{"Content-Type", "text/plain; charset=utf-8"}, {"X-Content-Type-Options", "nosniff"}}, std::move(body)};
}

HttpResponse HttpResponse::Refusal(const HttpRefused& refused) {
  HttpResponse response{refused.status, {{"Content-Type", "text/plain; charset=utf-8"}}, {}};
  response.body = std::to_string(refused.status) + ' ' + std::string(ReasonPhrase(refused.status)) + ": " +
                  std::string(refused.why);
  return response;
}

bool ParseHttpTarget(std::string_view target, HttpRequest& request) {
  for (const std::string_view scheme : {"http://", "https://"}) {  // absolute form: drop scheme and host
    if (target.substr(0, scheme.size()) != scheme) continue;
    const size_t path = target.find('/', scheme.size());
    target = path == std::string_view::npos ? "/" : target.substr(path);
    break;
  }
  if (target == "*" && request.method == "OPTIONS") {
    request.path = "*";
    return true;
  }
  if (target.empty() || target[0] != '/') return false;
  request.target = std::string(target);
  std::string_view query = target;
  std::optional<std::string> path = DecodeTargetPart(CutAt('?', query), Plus::kAsIs);
  if (!path.has_value()) return false;
  request.path = std::move(*path);
  while (!query.empty()) {
    std::string_view value = CutAt('&', query);
    if (value.empty()) continue;
    std::optional<std::string> name = DecodeTargetPart(CutAt('=', value), Plus::kIsBlank);
    std::optional<std::string> decoded = DecodeTargetPart(value, Plus::kIsBlank);
    if (name.has_value() && decoded.has_value()) request.query.emplace_back(std::move(*name), std::move(*decoded));
  }
  return true;
}

std::variant<HttpHead, HttpRefused> ParseHttpHead(std::string_view text, const HttpLimits& limits) {
  HttpHead head;
  if (const Refused refused = ParseRequestLine(CutLine(text), head.request)) return *refused;
  if (const Refused refused = ParseHeaders(text, limits, head.request)) return *refused;
  if (const Refused refused = ApplyHeaders(head)) return *refused;
  if (const Refused refused = FindBody(limits, head)) return *refused;
  return head;
}

std::string EncodeHttpResponse(const HttpResponse& response, const HttpRequest& request) {
  std::string out = request.is_1_0 ? "HTTP/1.0 " : "HTTP/1.1 ";
  out += std::to_string(response.status) + ' ' + std::string(ReasonPhrase(response.status)) + "\r\n";
  for (const auto& [name, value] : response.headers) {
    out += name;
    out += ": ";
    out += value;
    out += "\r\n";
  }
  if (!response.is_streamed) out += "Content-Length: " + std::to_string(response.body.size()) + "\r\n";
  if (response.is_streamed && !request.is_1_0) out += "Transfer-Encoding: chunked\r\n";
  if (!request.keep_alive) out += "Connection: close\r\n";
  if (request.keep_alive && request.is_1_0) out += "Connection: keep-alive\r\n";
  out += "\r\n";
  if (request.method != "HEAD") out += response.body;
  return out;
}

}  // namespace regent::server
