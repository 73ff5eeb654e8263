// Logs users in and verifies their tokens; this is the implementation of api::Credentials. As in etcd, --auth-token
// selects one of two kinds of token: random *simple tokens*, which are replicated through the log (simple_tokens.h), or
// signed JSON Web Tokens (web_tokens.h). --auth-token-ttl and --bcrypt-cost also apply.
//
// Threads: any. bcrypt and signing are slow, so they run on the loop Environment::hashing, and logins block no thread
// that serves calls.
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

// The parsed flags, with the signing key loaded. If neither kind of token is enabled, every login fails.
struct LoginOptions {
  bool has_simple_tokens = false;
  std::unique_ptr<WebTokens> web_tokens;  // null: JSON Web Tokens are not used
  Duration simple_ttl{};                  // a simple token expires after this time without use
  uint64_t bcrypt_cost = 0;

  // Errors: an invalid --auth-token, and those of SigningKey::Load.
  static absl::StatusOr<LoginOptions> From(const Settings& settings);
};

class Logins final : public api::Credentials {
 public:
  static constexpr size_t kWaitingMax = 1000;  // passwords that may wait for bcrypt; more get ErrTooManyRequests

  struct Environment {
    api::Backend& backend;  // proposes the log entries of simple tokens
    Loop& hashing;
    std::function<double()> unix_seconds;  // the wall clock, for JSON Web Tokens
  };
  Logins(LoginOptions options, Environment environment);

  // Call it with the logins that this member has applied from the log. Their simple tokens become valid here.
  void OnApplied(const std::vector<api::Login>& logins) { simple_tokens_.Add(logins, environment_.hashing.Now()); }
  // Makes the calls of Hash and LogIn that still wait for bcrypt fail with ErrStopped.
  void Stop() { is_stopped_.store(true); }

  void Hash(std::string password, MonotonicTime deadline, api::Done<std::string> done) override;
  void LogIn(std::shared_ptr<const api::AuthState> state, std::string user, std::string password,
             MonotonicTime deadline, api::Done<std::string> done) override;
  uint64_t IndexOf(std::string_view token) const override;
  std::optional<api::Identity> Identify(std::string_view token, const api::AuthState& state) override;

 private:
  // Runs `job` on `hashing`, unless `deadline` has passed by then.
  void Queue(MonotonicTime deadline, api::Done<std::string> done, absl::AnyInvocable<void(api::Done<std::string>)> job);
  void IssueSimpleToken(const api::Identity& caller, MonotonicTime deadline, api::Done<std::string> done);

  const LoginOptions options_;
  const Environment environment_;
  SimpleTokens simple_tokens_;
  std::atomic<size_t> waiting_{0};
  std::atomic<bool> is_stopped_{false};
};

}  // namespace regent::server
