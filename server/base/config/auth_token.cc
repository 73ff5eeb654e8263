#include "server/base/config/auth_token.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/base/config/duration.h"

namespace regent::server {
namespace {

constexpr auto kSignMethods =
    std::to_array<std::string_view>({"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512",
                                     "ES256", "ES384", "ES512", "EdDSA"});

absl::Status InvalidAuthToken(const std::string& why) {
  return absl::InvalidArgumentError("auth: invalid auth options: --auth-token " + why);
}

absl::Status CheckJwt(std::map<std::string, std::string> options) {
  if (!options["ttl"].empty() && !ParseDuration(options["ttl"]).ok()) {
    return InvalidAuthToken("has the ttl \"" + options["ttl"] + "\", which is no duration such as 10m");
  }
  const std::string &public_key = options["pub-key"], &private_key = options["priv-key"];
  for (const std::string& file : {public_key, private_key}) {
    if (!file.empty() && access(file.c_str(), R_OK) != 0)
      return InvalidAuthToken("names the file " + file + ", which cannot be read");
  }
  const std::string& method = options["sign-method"];
  if (std::find(kSignMethods.begin(), kSignMethods.end(), method) == kSignMethods.end()) {
    return InvalidAuthToken("has the sign-method \"" + method +
                            "\"; one of HS, RS, PS, ES with 256, 384 or 512, or EdDSA is needed");
  }
  const bool has_key = !private_key.empty() || (!public_key.empty() && !method.starts_with("HS"));
  return has_key ? absl::OkStatus()
                 : absl::InvalidArgumentError("auth: missing key data: --auth-token has no priv-key");
}

}  // namespace

absl::StatusOr<TokenOptions> ParseAuthToken(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, ',');
  std::map<std::string, std::string> options;
  for (size_t i = 1; i < parts.size(); ++i) {
    const std::vector<std::string> pair = absl::StrSplit(parts[i], '=');
    if (pair.size() != 2) return InvalidAuthToken("has \"" + parts[i] + "\" where NAME=VALUE is needed");
    if (!options.emplace(pair[0], pair[1]).second) return InvalidAuthToken("has " + pair[0] + " twice");
  }
  TokenOptions parsed;
  parsed.is_simple = parts[0] == "simple";
  if (parts[0] == "jwt") {
    REGENT_RETURN_IF_ERROR(CheckJwt(options));
    JwtOptions& jwt = parsed.jwt.emplace();
    jwt.method = options["sign-method"];
    jwt.private_key_file = options["priv-key"];
    jwt.public_key_file = options["pub-key"];
    jwt.ttl = ParseDuration(options["ttl"]).value_or(jwt.ttl);
    for (const char* known : {"sign-method", "priv-key", "pub-key", "ttl"}) options.erase(known);
  } else if (!parsed.is_simple && !parts[0].empty()) {
    return InvalidAuthToken("is of the kind \"" + parts[0] + "\"; simple and jwt exist");
  }
  for (const auto& option : options) parsed.unknown.push_back(option.first);
  return parsed;
}

}  // namespace regent::server
