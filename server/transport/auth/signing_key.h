// Signs and verifies the JSON Web Tokens of users' logins (web_tokens.h), with the key and the algorithm that
// --auth-token names. OpenSSL computes the signatures.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/config/auth_token.h"

namespace regent::server {

class SigningKey {
 public:
  // Reads the key files. Errors: InvalidArgument, with a text for the operator, if a file cannot be read, or if the
  // keys do not suit the algorithm or each other.
  static absl::StatusOr<std::unique_ptr<const SigningKey>> Load(const JwtOptions& options);
  virtual ~SigningKey() = default;

  // Returns the raw signature of `text`. Errors: ErrVerifyOnlyKey if only a public key was given.
  virtual absl::StatusOr<std::string> Sign(std::string_view text) const = 0;
  virtual bool Verifies(std::string_view text, const std::string& signature) const = 0;
};

}  // namespace regent::server
