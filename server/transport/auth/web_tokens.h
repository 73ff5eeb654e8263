// JSON Web Tokens with etcd's claims: username, revision (of users and roles) and exp. All members need the same key and
// clocks that agree. After any change of users or roles, a token is too old for keys, and its client logs in again.
//
// The signature is checked first, with the configured algorithm. So no JSON of an unknown sender is parsed, and a token
// cannot choose how it is checked.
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
  static constexpr size_t kTokenBytesMax = 64 << 10;  // longer ones are invalid

  WebTokens(JwtOptions options, std::unique_ptr<const SigningKey> key)
      : options_(std::move(options)), key_(std::move(key)) {}

  absl::StatusOr<std::string> Make(const api::Identity& caller, double unix_seconds) const;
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
  // Checking a signature costs many times as much as a put.
  absl::flat_hash_map<std::string, Claims> verified_ ABSL_GUARDED_BY(mutex_);
  size_t cached_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace regent::server
