// Strong types for numbers that must not be mixed up.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>

namespace regent::api {

template <typename Tag>
struct Number {
  int64_t value = 0;
  auto operator<=>(const Number&) const = default;
};

using Revision = Number<struct RevisionTag>;  // an empty store has revision 1, the first write creates 2
using LeaseId = Number<struct LeaseIdTag>;    // 0: no lease

// Time that never goes backwards. The server makes no decision by the wall clock.
using MonotonicTime = std::chrono::steady_clock::time_point;

// Lets a forwarded write take effect exactly once (server/core/replica/named_writes.h).
struct WriteName {
  uint64_t id = 0;    // random; 0: the write has no name
  uint64_t born = 0;  // a log index that was applied before the write was sent
  bool operator==(const WriteName&) const = default;
};

}  // namespace regent::api
