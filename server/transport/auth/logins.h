// Passwords and tokens for the services, as --auth-token, --auth-token-ttl and --bcrypt-cost configure them.
//
// Threads: any. Passwords are hashed and tokens are signed on `hashing`, so that logins block no thread that serves calls.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/service/credentials.h"
#include "server/base/config/settings.h"
#include "server/base/runtime/loop.h"
#include "server/transport/auth/simple_tokens.h"
#include "server/transport/auth/web_tokens.h"

namespace regent::server {

// What the settings say, with the key loaded.
struct LoginOptions {
  bool has_simple_tokens = false;
  std::unique_ptr<WebTokens> web_tokens;  // null: none
  Duration simple_ttl{};
  uint64_t bcrypt_cost = 0;

  // Errors: see SigningKey::Load.
  static absl::StatusOr<LoginOptions> From(const Settings& settings);
};

class Logins final : public api::Credentials {
 public:
  static constexpr size_t kWaitingMax = 1000;  // further passwords get ErrTooManyRequests

  struct Environment {
    api::Backend& backend;
    Loop& hashing;
    std::function<double()> unix_seconds;
  };
  Logins(LoginOptions options, Environment environment);

  void OnApplied(const std::vector<api::Login>& logins) { simple_tokens_.Add(logins, environment_.hashing.Now()); }
  // Passwords that still wait get ErrStopped.
  void Stop() { is_stopped_.store(true); }

  void Hash(std::string password, MonotonicTime deadline, api::Done<std::string> done) override;
  void LogIn(std::shared_ptr<const api::AuthState> state, std::string user, std::string password,
             MonotonicTime deadline, api::Done<std::string> done) override;
  uint64_t IndexOf(std::string_view token) const override;
  std::optional<api::Identity> Identify(std::string_view token, const api::AuthState& state) override;

 private:
  // Runs `job` on `hashing`, unless the client has given up by then.
  void Queue(MonotonicTime deadline, api::Done<std::string> done, absl::AnyInvocable<void(api::Done<std::string>)> job);
  void IssueSimpleToken(const api::Identity& caller, MonotonicTime deadline, api::Done<std::string> done);

  const LoginOptions options_;
  const Environment environment_;
  SimpleTokens simple_tokens_;
  std::atomic<size_t> waiting_{0};
  std::atomic<bool> is_stopped_{false};
};

}  // namespace regent::server
