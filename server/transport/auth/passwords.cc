#include "server/transport/auth/passwords.h"

#include <crypt.h>

#include <array>
#include <memory>

#include "api/contract/limits.h"
#include "server/base/runtime/secrets.h"

namespace regent::server {
namespace {

// Empty on an error.
std::string Bcrypt(const std::string& password, const char* setting) {
  const auto work = std::make_unique<crypt_data>();
  const char* hash =
      crypt_rn(password.substr(0, api::kPasswordBytesMax).c_str(), setting, work.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

absl::StatusOr<std::string> HashPassword(const std::string& password, uint64_t cost) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> buffer{};
  const char* setting = crypt_gensalt_rn("$2a$", cost, nullptr, 0, buffer.data(), buffer.size());
  std::string hash = setting == nullptr ? "" : Bcrypt(password, setting);
  if (hash.empty()) return absl::InternalError("regent: this system's libcrypt cannot compute bcrypt hashes");
  return hash;
}

bool MatchesHash(const std::string& password, const std::string& hash) {
  if (!hash.starts_with("$2") || password.contains('\0')) return false;
  return IsSameSecret(Bcrypt(password, hash.c_str()), hash);
}

}  // namespace regent::server
