// Chooses the member to which a node forwards new calls. A pure function. In this order, it prefers a member that
//   1. gives the best service,
//   2. is in the node's zone,
//   3. is the current one, so that serializable reads do not go back in time without a reason,
//   4. has the lowest hash of both IDs, which spreads the nodes evenly and moves few of them when the members change.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace regent::server {

enum class Service : uint8_t {
  kNone,      // it has no connection, or another history
  kSilent,    // its answer is late
  kResponds,  // but most calls would wait: it has no leader, is behind, or has a slow disk
  kRecovers,  // it would serve, but its disk was slow a short while ago
  kServes,
};

struct Route {
  uint64_t member = 0;
  std::string_view zone;
  Service service = Service::kNone;
};

// Returns 0 if all have kNone. `current`: 0 if there is none.
uint64_t ChooseRoute(std::span<const Route> routes, uint64_t spare, std::string_view zone, uint64_t current);

// Whether a call that waits on one member should turn to another.
inline bool IsWorthMoving(Service from, Service to) { return from < Service::kRecovers && to >= Service::kRecovers; }

}  // namespace regent::server
