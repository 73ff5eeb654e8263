// The value of --auth-token: "simple", "jwt,sign-method=M,priv-key=FILE,pub-key=FILE,ttl=10m", or empty for no tokens.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

struct JwtOptions {
  std::string method;
  std::string private_key_file;  // empty: tokens are only verified
  std::string public_key_file;
  std::chrono::nanoseconds ttl = std::chrono::minutes(5);
};

struct TokenOptions {
  bool is_simple = false;
  std::optional<JwtOptions> jwt;
  std::vector<std::string> unknown;  // names of options that have no effect
};

// Checks that the files can be read, but not their content.
absl::StatusOr<TokenOptions> ParseAuthToken(const std::string& text);

}  // namespace regent::server
