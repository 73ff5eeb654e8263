// bcrypt, by libcrypt. With the default cost, each function takes about 60 ms of CPU time. Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr uint64_t kBcryptCostMin = 4, kBcryptCostDefault = 10, kBcryptCostMax = 31;

// REQUIRES: the cost is within its limits, and the password has no zero byte.
absl::StatusOr<std::string> HashPassword(const std::string& password, uint64_t cost);

// False also if `hash` is not one of bcrypt.
bool MatchesHash(const std::string& password, const std::string& hash);

}  // namespace regent::server
