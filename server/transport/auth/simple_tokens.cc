#include "server/transport/auth/simple_tokens.h"

#include <openssl/rand.h>

#include <charconv>

#include "server/base/runtime/secrets.h"

namespace regent::server {
namespace {

constexpr size_t kSecretLetters = 16;
constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

}  // namespace

absl::StatusOr<std::string> SimpleTokens::DrawSecret() {
  std::string secret;
  while (secret.size() < kSecretLetters) {
    unsigned char byte = 0;
    if (RAND_bytes(&byte, 1) != 1) return absl::InternalError("regent: the system provides no random numbers");
    if (const size_t letter = byte % 64; letter < kLetters.size()) secret += kLetters[letter];
  }
  return secret;
}

uint64_t SimpleTokens::IndexOf(std::string_view token) {
  if (token.size() <= kSecretLetters + 1 || token[kSecretLetters] != '.' || token[kSecretLetters + 1] == '0') return 0;
  uint64_t index = 0;
  const auto [end, error] = std::from_chars(token.data() + kSecretLetters + 1, token.data() + token.size(), index);
  return error == std::errc() && end == token.data() + token.size() ? index : 0;
}

void SimpleTokens::Add(const std::vector<api::Login>& logins, MonotonicTime now) {
  const MutexLock lock(mutex_);
  if (now >= next_sweep_) {
    std::erase_if(sessions_, [&](const auto& session) { return now - session.second.used > ttl_; });
    next_sweep_ = now + ttl_ / 4;
  }
  for (const auto& [index, login] : logins) {
    sessions_[index] = {.user = login.user, .revision = login.revision, .hash = login.hash, .secret = {}, .used = now};
    if (sessions_.size() > kTokensMax) sessions_.erase(sessions_.begin());
  }
}

std::optional<api::Identity> SimpleTokens::Identify(std::string_view token, const api::AuthState& state,
                                                    MonotonicTime now) {
  const uint64_t index = IndexOf(token);
  const std::string_view secret = token.substr(0, kSecretLetters);
  const MutexLock lock(mutex_);
  const auto found = sessions_.find(index);
  if (found == sessions_.end()) return std::nullopt;
  Session& session = found->second;
  if (session.secret.empty() && IsSameSecret(HashSecret(secret), session.hash)) session.secret = secret;
  if (!IsSameSecret(secret, session.secret) || now - session.used > ttl_) return std::nullopt;
  const api::User* user = state.FindUser(session.user);
  if (user == nullptr || session.revision < user->tokens_since) return std::nullopt;
  session.used = now;
  return api::Identity{.user = session.user, .revision = state.revision};
}

}  // namespace regent::server
