// The text form of a join token. An operator copies it from a member of a cluster to the machine that is to join.
//
//   target  address "/" token
//   address host ":" port            of the member that issued the token; an IPv6 address has brackets
//   token   64 characters: base64url of the SHA-256 of the issuer's public key (32 bytes), then the secret (16 bytes)
//
// Example: 10.0.0.1:2380/mV3nBtQ9…Qw (the token is shortened here)
//
// The key tells the newcomer that it talks to the right cluster, before it sends anything. The secret tells the cluster
// that the newcomer may join. The secret must not appear in a log line, an error, or the list of processes, so errors
// never contain a token, and HideJoinTokens removes tokens from other texts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr size_t kIssuerKeyBytes = 32;
inline constexpr size_t kJoinSecretBytes = 16;
inline constexpr size_t kJoinTokenCharacters = 64;

struct JoinToken {
  std::string issuer_key;  // SHA-256 of the issuer's public key
  std::string secret;
  bool operator==(const JoinToken&) const = default;
};

struct JoinTarget {
  std::string host;  // a name or an IP address, without brackets
  uint16_t port = 0;
  JoinToken token;
  bool operator==(const JoinTarget&) const = default;
};

// REQUIRES: both parts have their size.
std::string FormatJoinToken(const JoinToken& token);

// Errors: InvalidArgument, with a text for the operator.
absl::StatusOr<JoinToken> ParseJoinToken(std::string_view text);
absl::StatusOr<JoinTarget> ParseJoinTarget(std::string_view text);
// Parses only the address of a target. nullopt: it is malformed.
std::optional<JoinTarget> ParsePeerAddress(std::string_view address);

// Replaces every token that follows a slash by "...": "--join=10.0.0.1:2380/..." can be shown.
std::string HideJoinTokens(std::string text);

}  // namespace regent::server
