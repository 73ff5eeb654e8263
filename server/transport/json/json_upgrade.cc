#include "server/transport/json/json_upgrade.h"

#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace regent::server {
namespace {

HttpResponse RefuseUpgrade(int status, const char* text) {
  HttpResponse response = HttpResponse::Text(status, text);
  response.headers.emplace_back("Sec-Websocket-Version", "13");
  return response;
}

// A key is 16 bytes in base64.
bool IsUpgradeKey(std::string_view key) {
  std::string bytes;
  return key.size() == 24 && absl::Base64Unescape(std::string(key), &bytes) && bytes.size() == 16;
}

std::optional<std::string> TokenInCookie(const HttpRequest& request) {
  for (const auto& [name, cookies] : request.headers) {
    if (name != "cookie") continue;
    for (const absl::string_view cookie : absl::StrSplit(cookies, ';')) {
      absl::string_view value = absl::StripAsciiWhitespace(cookie);
      if (!absl::ConsumePrefix(&value, "token=")) continue;
      const bool is_quoted = value.size() >= 2 && value.front() == '"' && value.back() == '"';
      return std::string(is_quoted ? value.substr(1, value.size() - 2) : value);
    }
  }
  return std::nullopt;
}

std::optional<std::string> TokenInProtocols(const HttpRequest& request) {
  constexpr std::string_view kBefore = "Bearer,";
  const std::string_view protocols = request.Header("sec-websocket-protocol").value_or("");
  const size_t at = protocols.find(kBefore);
  if (at == std::string_view::npos) return std::nullopt;
  std::string token(protocols.substr(at + kBefore.size()));
  absl::StripAsciiWhitespace(&token);
  return token;
}

}  // namespace

HttpResponse AnswerUpgrade(const HttpRequest& request) {
  if (request.method != "GET") return RefuseUpgrade(405, "Method Not Allowed");
  if (request.Header("sec-websocket-version") != "13" ||
      !IsUpgradeKey(request.Header("sec-websocket-key").value_or("")))
    return RefuseUpgrade(400, "Bad Request");
  const bool has_bearer = request.Header("sec-websocket-protocol").value_or("").starts_with("Bearer");
  return {.status = kSwitchingProtocols, .is_streamed = true, .subprotocol = has_bearer ? "Bearer" : ""};
}

HttpHeaders HeadersAfterUpgrade(const HttpRequest& request) {
  std::optional<std::string> token = TokenInCookie(request);
  if (!token.has_value()) token = TokenInProtocols(request);
  if (!token.has_value()) return {};
  return {{"authorization", "Bearer " + *token}};
}

}  // namespace regent::server
