#include "server/healing/controller/join_secret.h"

#include <openssl/rand.h>

#include "glog/logging.h"
#include "server/base/runtime/secrets.h"

namespace regent::server {

std::string DrawJoinSecret() {
  std::string secret(16, '\0');
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(secret.data()), static_cast<int>(secret.size())), 1)
      << "the system has no random numbers";
  return secret;
}

std::string HashJoinSecret(std::string_view secret) { return HashSecret(secret); }

}  // namespace regent::server
