// Chooses the member to which a spare sends new calls. A pure function. In this order, it prefers a member that
//   1. responds,
//   2. serves: it is in sync and has a leader,
//   3. is in the spare's zone,
//   4. is the current one, so that serializable reads do not go back in time without a reason,
//   5. has the lowest hash of both IDs, which spreads the spares evenly and moves few of them when the members change.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace regent::server {

struct Route {
  uint64_t member = 0;
  std::string_view zone;
  bool responds = false;
  bool serves = false;
};

// Returns 0 if no member responds. `current`: 0 if there is none.
uint64_t ChooseRoute(std::span<const Route> routes, uint64_t spare, std::string_view zone, uint64_t current);

}  // namespace regent::server
