// The key and the algorithm for JSON Web Tokens. cpp-jwt computes the signatures with a shared secret. OpenSSL computes
// those with a key pair, because cpp-jwt would parse the key for each token, which takes far longer than the check.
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
  // Reads the files. InvalidArgument, with a text for the operator, if they do not suit the method or each other.
  static absl::StatusOr<std::unique_ptr<const SigningKey>> Load(const JwtOptions& options);
  virtual ~SigningKey() = default;

  // ErrVerifyOnlyKey without a private key.
  virtual absl::StatusOr<std::string> Sign(std::string_view text) const = 0;
  virtual bool Verifies(std::string_view text, const std::string& signature) const = 0;
};

}  // namespace regent::server
