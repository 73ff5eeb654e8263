// The load-balancing rule for a node that forwards its clients' calls, such as a spare (a node without data). A pure
// function chooses the member that gets new calls. In this order, it prefers the member that
//   1. is the healthiest (see Service),
//   2. is in the node's zone,
//   3. is the current choice, so that serializable reads do not go back in time without a reason,
//   4. has the lowest hash of the member's and the node's ID (rendezvous hashing). This spreads the nodes evenly, and
//      moves few of them when the members change.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace regent::server {

// How well a member can serve forwarded calls, from worst to best.
enum class Service : uint8_t {
  kNone,      // there is no connection, or the member is on the other side of a split brain
  kSilent,    // the answer to a health check is late
  kResponds,  // it responds, but most calls would wait: it has no leader, is behind, or has a slow disk
  kRecovers,  // it could serve, but its disk was slow a short while ago
  kServes,    // it is healthy and has a leader
};

// One candidate.
struct Route {
  uint64_t member = 0;
  std::string_view zone;
  Service service = Service::kNone;
};

// Returns the ID of the chosen member; 0 if all candidates have Service::kNone. `spare` and `zone` are the ID and the
// zone of the forwarding node. `current` is the member chosen so far, or 0.
uint64_t ChooseRoute(std::span<const Route> routes, uint64_t spare, std::string_view zone, uint64_t current);

// Whether a call that waits on a member in the state `from` should fail over to a member in the state `to`.
inline bool IsWorthMoving(Service from, Service to) { return from < Service::kRecovers && to >= Service::kRecovers; }

}  // namespace regent::server
