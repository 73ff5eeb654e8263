#include "server/transport/peer/join_token.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"

namespace regent::server {
namespace {

constexpr size_t kHostCharactersMax = 255;
// A token that lost its end while it was copied still contains most of the secret.
constexpr size_t kHiddenCharactersMin = 56;
constexpr std::string_view kCopyAgain = ": copy the whole command that `regent token` prints";

bool IsTokenCharacter(char character) {
  return absl::ascii_isalnum(static_cast<unsigned char>(character)) || character == '-' || character == '_';
}

// Checks the syntax only: the host is used as it is in a lookup or a connection.
bool IsHost(std::string_view host, bool bracketed) {
  return !host.empty() && host.size() <= kHostCharactersMax && std::all_of(host.begin(), host.end(), [&](char one) {
    return IsTokenCharacter(one) || one == '.' || (bracketed && (one == ':' || one == '%'));
  });
}

}  // namespace

std::string FormatJoinToken(const JoinToken& token) {
  CHECK_EQ(token.issuer_key.size(), kIssuerKeyBytes);
  CHECK_EQ(token.secret.size(), kJoinSecretBytes);
  return absl::WebSafeBase64Escape(token.issuer_key + token.secret);
}

absl::StatusOr<JoinToken> ParseJoinToken(std::string_view text) {
  if (text.size() != kJoinTokenCharacters) {
    return absl::InvalidArgumentError("the join token has " + std::to_string(text.size()) + " characters instead of " +
                                      std::to_string(kJoinTokenCharacters) + std::string(kCopyAgain));
  }
  std::string bytes;
  if (!std::all_of(text.begin(), text.end(), IsTokenCharacter) ||
      !absl::WebSafeBase64Unescape(std::string(text), &bytes) || bytes.size() != kIssuerKeyBytes + kJoinSecretBytes) {
    return absl::InvalidArgumentError("the join token contains invalid characters" + std::string(kCopyAgain));
  }
  return JoinToken{.issuer_key = bytes.substr(0, kIssuerKeyBytes), .secret = bytes.substr(kIssuerKeyBytes)};
}

absl::StatusOr<JoinTarget> ParseJoinTarget(std::string_view text) {
  const size_t slash = text.rfind('/');
  if (slash == std::string_view::npos) {
    return absl::InvalidArgumentError("expected ADDRESS/TOKEN, but there is no slash" + std::string(kCopyAgain));
  }
  REGENT_ASSIGN_OR_RETURN(JoinToken token, ParseJoinToken(text.substr(slash + 1)));
  std::optional<JoinTarget> target = ParsePeerAddress(text.substr(0, slash));
  if (!target.has_value()) {
    return absl::InvalidArgumentError(
        "the address before the join token must be HOST:PORT, such as 10.0.0.1:2380 or [fd00::1]:2380");
  }
  target->token = std::move(token);
  return *std::move(target);
}

std::optional<JoinTarget> ParsePeerAddress(std::string_view address) {
  const size_t colon = address.rfind(':');
  const bool bracketed =
      address.starts_with("[") && colon != std::string_view::npos && colon > 1 && address[colon - 1] == ']';
  const std::string_view host = bracketed ? address.substr(1, colon - 2) : address.substr(0, colon);
  uint32_t port = 0;
  const bool has_port = colon != std::string_view::npos &&
                        std::all_of(address.begin() + static_cast<ptrdiff_t>(colon) + 1, address.end(),
                                    [](char one) { return absl::ascii_isdigit(static_cast<unsigned char>(one)); }) &&
                        absl::SimpleAtoi(std::string(address.substr(colon + 1)), &port);
  if (!has_port || port == 0 || port > UINT16_MAX || !IsHost(host, bracketed)) return std::nullopt;
  return JoinTarget{.host = std::string(host), .port = static_cast<uint16_t>(port)};
}

std::string HideJoinTokens(std::string text) {
  for (size_t slash = text.find('/'); slash != std::string::npos; slash = text.find('/', slash + 1)) {
    size_t end = slash + 1;
    while (end < text.size() && IsTokenCharacter(text[end])) ++end;
    if (end - slash - 1 >= kHiddenCharactersMin) text.replace(slash + 1, end - slash - 1, "...");
  }
  return text;
}

}  // namespace regent::server
