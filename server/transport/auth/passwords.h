// Hashes and verifies users' passwords with bcrypt, as etcd does, using the system's libcrypt. With the default cost,
// each function takes about 60 ms of CPU time, so keep them off threads that serve calls.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr uint64_t kBcryptCostMin = 4, kBcryptCostDefault = 10, kBcryptCostMax = 31;

// Returns the hash, with a random salt. Errors: Internal if libcrypt cannot compute bcrypt.
// REQUIRES: the cost is within the limits above, and the password has no zero byte.
absl::StatusOr<std::string> HashPassword(const std::string& password, uint64_t cost);

// Whether `hash` is a hash of `password`. Also false if `hash` is not a bcrypt hash.
bool MatchesHash(const std::string& password, const std::string& hash);

}  // namespace regent::server
