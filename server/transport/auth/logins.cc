#include "server/transport/auth/logins.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/secrets.h"
#include "server/transport/auth/passwords.h"

namespace regent::server {

absl::StatusOr<LoginOptions> LoginOptions::From(const Settings& settings) {
  constexpr uint64_t kTtlSecondsMax = uint64_t{1} << 32;
  REGENT_ASSIGN_OR_RETURN(const TokenOptions tokens, ParseAuthToken(settings.auth_token));
  LoginOptions options;
  options.has_simple_tokens = tokens.is_simple;
  if (tokens.jwt.has_value()) {
    REGENT_ASSIGN_OR_RETURN(std::unique_ptr<const SigningKey> key, SigningKey::Load(*tokens.jwt));
    options.web_tokens = std::make_unique<WebTokens>(*tokens.jwt, std::move(key));
  }
  for (const std::string& name : tokens.unknown)
    LOG(WARNING) << "--auth-token has an unknown option" << Field("option", name);
  const uint64_t ttl = settings.auth_token_ttl == 0 ? Settings().auth_token_ttl : settings.auth_token_ttl;
  options.simple_ttl = std::chrono::seconds(std::min(ttl, kTtlSecondsMax));
  const bool has_cost = settings.bcrypt_cost >= kBcryptCostMin && settings.bcrypt_cost <= kBcryptCostMax;
  LOG_IF(WARNING, !has_cost) << "--bcrypt-cost must be 4 to 31: using 10" << Field("given-cost", settings.bcrypt_cost);
  options.bcrypt_cost = has_cost ? settings.bcrypt_cost : kBcryptCostDefault;
  return options;
}

Logins::Logins(LoginOptions options, Environment environment)
    : options_(std::move(options)), environment_(std::move(environment)), simple_tokens_(options_.simple_ttl) {}

void Logins::Queue(MonotonicTime deadline, api::Done<std::string> done,
                   absl::AnyInvocable<void(api::Done<std::string>)> job) {
  if (waiting_.fetch_add(1) >= kWaitingMax) {
    waiting_.fetch_sub(1);
    return done(api::ErrTooManyRequests());
  }
  environment_.hashing.Post([this, deadline, done = std::move(done), job = std::move(job)]() mutable {
    waiting_.fetch_sub(1);
    if (is_stopped_.load()) return done(api::ErrStopped());
    if (environment_.hashing.Now() >= deadline) return done(api::ErrCallDeadlineExceeded());
    job(std::move(done));
  });
}

void Logins::Hash(std::string password, MonotonicTime deadline, api::Done<std::string> done) {
  Queue(deadline, std::move(done), [this, password = std::move(password)](api::Done<std::string> hashed) {
    hashed(HashPassword(password, options_.bcrypt_cost));
  });
}

// If the password changes during the check, the token counts as issued before the change.
void Logins::LogIn(std::shared_ptr<const api::AuthState> state, std::string user, std::string password,
                   MonotonicTime deadline, api::Done<std::string> done) {
  api::Identity caller{.user = std::move(user), .revision = state->revision};
  std::string hash = state->FindUser(caller.user)->password_hash;
  Queue(deadline, std::move(done),
        [this, deadline, caller = std::move(caller), hash = std::move(hash),
         checked = password.substr(0, api::kPasswordBytesMax)](api::Done<std::string> issued) {
          if (!MatchesHash(checked, hash)) {
            LOG_EVERY_N(WARNING, 10) << "invalid password" << Field("user-name", caller.user);
            return issued(api::ErrAuthFailed());
          }
          if (options_.web_tokens != nullptr)
            return issued(options_.web_tokens->Make(caller, environment_.unix_seconds()));
          if (!options_.has_simple_tokens) return issued(api::ErrAuthFailed());
          IssueSimpleToken(caller, deadline, std::move(issued));
        });
}

void Logins::IssueSimpleToken(const api::Identity& caller, MonotonicTime deadline, api::Done<std::string> done) {
  absl::StatusOr<std::string> secret = SimpleTokens::DrawSecret();
  if (!secret.ok()) return done(secret.status());
  api::AuthRequest login{.kind = api::AuthRequest::Kind::kLogin,
                         .user = caller.user,
                         .hash = HashSecret(*secret),
                         .revision = caller.revision};
  environment_.backend.Propose(
      std::move(login), deadline,
      [secret = *std::move(secret), done = std::move(done)](const absl::StatusOr<api::WriteResult>& result) mutable {
        if (!result.ok()) return done(result.status());
        done(SimpleTokens::MakeToken(secret, std::get<api::AuthResult>(*result).index));
      });
}

uint64_t Logins::IndexOf(std::string_view token) const {
  return options_.has_simple_tokens ? SimpleTokens::IndexOf(token) : 0;
}

std::optional<api::Identity> Logins::Identify(std::string_view token, const api::AuthState& state) {
  if (options_.web_tokens != nullptr) return options_.web_tokens->Identify(token, environment_.unix_seconds());
  if (!options_.has_simple_tokens) return std::nullopt;
  return simple_tokens_.Identify(token, state, environment_.hashing.Now());
}

}  // namespace regent::server
