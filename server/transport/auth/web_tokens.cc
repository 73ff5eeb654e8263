#include "server/transport/auth/web_tokens.h"

#include <chrono>
#include <limits>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/runtime/json_object.h"

namespace regent::server {
namespace {

// Accepts only the one encoding that JWT prescribes.
std::optional<std::string> DecodePart(absl::string_view part) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(part, &bytes) || absl::WebSafeBase64Escape(bytes) != part) return std::nullopt;
  return bytes;
}

// Empty if the part is no object.
nlohmann::json ObjectIn(absl::string_view part) {
  nlohmann::json json = nlohmann::json::parse(DecodePart(part).value_or(""), nullptr, /*allow_exceptions=*/false);
  return json.is_object() ? std::move(json) : nlohmann::json::object();
}

}  // namespace

absl::StatusOr<std::string> WebTokens::Make(const api::Identity& caller, double unix_seconds) const {
  const auto expires = static_cast<int64_t>(unix_seconds + std::chrono::duration<double>(options_.ttl).count());
  const std::string text =
      absl::WebSafeBase64Escape(JsonObject().Text("alg", options_.method).Text("typ", "JWT").Take()) + '.' +
      absl::WebSafeBase64Escape(
          JsonObject().Number("exp", expires).Number("revision", caller.revision).Text("username", caller.user).Take());
  REGENT_ASSIGN_OR_RETURN(const std::string signature, key_->Sign(text));
  return text + '.' + absl::WebSafeBase64Escape(signature);
}

std::optional<api::Identity> WebTokens::Identify(std::string_view token, double unix_seconds) {
  const auto if_valid = [unix_seconds](const Claims& claims) {
    return claims.begins <= unix_seconds && unix_seconds < claims.expires ? std::optional(claims.caller) : std::nullopt;
  };
  {
    const MutexLock lock(mutex_);
    const auto cached = verified_.find(absl::string_view(token.data(), token.size()));
    if (cached != verified_.end()) return if_valid(cached->second);
  }
  const std::optional<Claims> claims = Verify(token);
  if (!claims.has_value()) return std::nullopt;
  const MutexLock lock(mutex_);
  if (cached_bytes_ > kCachedBytesMax) verified_.clear(), cached_bytes_ = 0;
  cached_bytes_ += token.size();
  verified_.emplace(std::string(token), *claims);
  return if_valid(*claims);
}

std::optional<WebTokens::Claims> WebTokens::Verify(std::string_view token) const {
  if (token.size() > kTokenBytesMax) return std::nullopt;
  const std::vector<absl::string_view> parts =
      absl::StrSplit(absl::string_view(token.data(), token.size()), absl::MaxSplits('.', 2));
  if (parts.size() != 3) return std::nullopt;
  const std::optional<std::string> signature = DecodePart(parts[2]);
  if (!signature.has_value() || signature->empty() || !key_->Verifies(token.substr(0, token.rfind('.')), *signature)) {
    return std::nullopt;
  }
  nlohmann::json claims = ObjectIn(parts[1]);
  claims.emplace("nbf", 0);
  claims.emplace("exp", std::numeric_limits<double>::max());
  if (ObjectIn(parts[0])["alg"] != options_.method || !claims["username"].is_string() ||
      !claims["revision"].is_number() || !claims["nbf"].is_number() || !claims["exp"].is_number()) {
    return std::nullopt;
  }
  const auto revision = claims["revision"].get<double>();
  if (revision < 0 || revision >= 0x1p64) return std::nullopt;
  return Claims{.caller = {.user = claims["username"].get<std::string>(), .revision = static_cast<uint64_t>(revision)},
                .begins = claims["nbf"].get<double>(),
                .expires = claims["exp"].get<double>()};
}

}  // namespace regent::server
