// The simple tokens that this member knows.
//
//   token = secret "." index      16 random letters, and the index of the login's log entry
//
// The log has only the SHA-256 of the secret. Every member learns the login when it applies the entry, and keeps it in
// memory until it has not been used on that member for the TTL. A member that has started since, or has skipped the
// entry with a snapshot, refuses the token, and the client logs in again.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "api/contract/auth_state.h"
#include "api/contract/results.h"
#include "server/base/runtime/loop.h"
#include "server/base/runtime/mutex.h"

namespace regent::server {

class SimpleTokens {
 public:
  static constexpr size_t kTokensMax = 100'000;  // beyond it, the oldest login ends

  explicit SimpleTokens(Duration ttl) : ttl_(ttl) {}

  static absl::StatusOr<std::string> DrawSecret();
  static std::string MakeToken(const std::string& secret, uint64_t index) {
    return secret + '.' + std::to_string(index);
  }
  static uint64_t IndexOf(std::string_view token);  // 0: it is no simple token

  void Add(const std::vector<api::Login>& logins, MonotonicTime now);

  // A token also ends when its user is deleted or gets another password, and when authentication is disabled.
  std::optional<api::Identity> Identify(std::string_view token, const api::AuthState& state, MonotonicTime now);

 private:
  struct Session {
    std::string user;
    uint64_t revision = 0;  // of users and roles, at the login
    std::string hash;
    std::string secret;  // known from the first use on, which spares the hashing
    MonotonicTime used;
  };

  const Duration ttl_;
  Mutex mutex_;
  std::map<uint64_t, Session> sessions_ ABSL_GUARDED_BY(mutex_);  // by index
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
