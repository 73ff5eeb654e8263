// Issues and verifies login tokens in the form of JSON Web Tokens (JWT), with etcd's claims: username, exp, and
// revision, which counts the changes of users and roles. The members store nothing about a token, so they all need the
// same key, and clocks that agree. After any change of users or roles, the token's revision is outdated: requests for
// keys are refused, and the client logs in again.
//
// The signature is verified first, and always with the configured algorithm. So no JSON from an unknown sender is
// parsed, and a token cannot choose how it is verified.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "api/contract/requests.h"
#include "server/base/runtime/mutex.h"
#include "server/transport/auth/signing_key.h"

namespace regent::server {

class WebTokens {
 public:
  static constexpr size_t kTokenBytesMax = 64 << 10;  // longer tokens are invalid

  WebTokens(JwtOptions options, std::unique_ptr<const SigningKey> key)
      : options_(std::move(options)), key_(std::move(key)) {}

  // Returns a signed token for `caller`. `unix_seconds` is the current time. Errors: those of SigningKey::Sign.
  absl::StatusOr<std::string> Make(const api::Identity& caller, double unix_seconds) const;
  // Returns the user and the revision in the token. nullopt: the token is invalid, has expired, or is not valid yet.
  std::optional<api::Identity> Identify(std::string_view token, double unix_seconds);

 private:
  static constexpr size_t kCachedBytesMax = 4 << 20;

  struct Claims {
    api::Identity caller;
    double begins = 0, expires = 0;  // Unix seconds
  };
  std::optional<Claims> Verify(std::string_view token) const;

  const JwtOptions options_;
  const std::unique_ptr<const SigningKey> key_;
  Mutex mutex_;
  // A cache of verified tokens, because verifying a signature costs many times as much as a put.
  absl::flat_hash_map<std::string, Claims> verified_ ABSL_GUARDED_BY(mutex_);
  size_t cached_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
