// The table of the *simple tokens* that this member knows. A simple token is etcd's default kind of login token: a
// random session ID that the server looks up, unlike a signed JWT.
//
//   token = secret "." index      16 random letters, and the index of the login's log entry
//
// A token must work on every member, so each login goes through Raft's log. The log has only the SHA-256 of the secret.
// A member learns the login when it applies the entry, and keeps the login in memory until the token has not been used
// on that member for the TTL. A member that has restarted since, or has skipped the entry by installing a snapshot,
// refuses the token, and the client logs in again.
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
  static constexpr size_t kTokensMax = 100'000;  // beyond this number, the oldest token is dropped

  explicit SimpleTokens(Duration ttl) : ttl_(ttl) {}

  static absl::StatusOr<std::string> DrawSecret();  // generates the random part of a new token
  static std::string MakeToken(const std::string& secret, uint64_t index) {
    return secret + '.' + std::to_string(index);
  }
  static uint64_t IndexOf(std::string_view token);  // the index in the token; 0: it is not a simple token

  // Records logins that were applied from the log.
  void Add(const std::vector<api::Login>& logins, MonotonicTime now);

  // Returns the token's user and restarts the TTL. nullopt: the token is unknown or has expired. A token also becomes
  // invalid when its user is deleted or gets another password, and when authentication is disabled.
  std::optional<api::Identity> Identify(std::string_view token, const api::AuthState& state, MonotonicTime now);

 private:
  struct Session {
    std::string user;
    uint64_t revision = 0;  // AuthState::revision at the login
    std::string hash;       // of the secret
    std::string secret;     // cached at the first use, so that later uses need no hashing
    MonotonicTime used;
  };

  const Duration ttl_;
  Mutex mutex_;
  std::map<uint64_t, Session> sessions_ ABSL_GUARDED_BY(mutex_);  // by log index
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace regent::server
