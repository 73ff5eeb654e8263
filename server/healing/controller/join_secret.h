// The secret of a join token. Only the token contains it; the cluster keeps its hash.
#pragma once

#include <string>
#include <string_view>

namespace regent::server {

std::string DrawJoinSecret();                         // 16 bytes from the system's cryptographic generator
std::string HashJoinSecret(std::string_view secret);  // SHA-256

}  // namespace regent::server
