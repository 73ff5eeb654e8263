// Hashes and compares random secrets, such as those of join tokens, with OpenSSL. Threads: any.
#pragma once

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <string>
#include <string_view>

#include "glog/logging.h"

namespace regent::server {

// Returns the 32 raw bytes of the SHA-256 hash. The secret must be random: this hash is too fast for a password.
inline std::string HashSecret(std::string_view secret) {
  std::string hash(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(secret.data()), secret.size(),
         reinterpret_cast<unsigned char*>(hash.data()));
  return hash;
}

// Returns the 32 raw bytes of the message authentication code.
inline std::string HmacSha256(const std::string& key, const std::string& text) {
  std::string code(SHA256_DIGEST_LENGTH, '\0');
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(),
             reinterpret_cast<unsigned char*>(code.data()), nullptr) != nullptr);
  return code;
}

// Compares in constant time, so that the duration does not reveal where the two differ.
inline bool IsSameSecret(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

}  // namespace regent::server
