#include "server/transport/forward/route.h"

#include <algorithm>
#include <tuple>

#include "server/base/runtime/random.h"

namespace regent::server {

uint64_t ChooseRoute(std::span<const Route> routes, uint64_t spare, std::string_view zone, uint64_t current) {
  const auto best = std::ranges::min_element(routes, {}, [&](const Route& route) {
    return std::tuple(-static_cast<int>(route.service), zone.empty() || route.zone != zone, route.member != current,
                      Random(Random(spare).Next() ^ route.member).Next());
  });
  return best == routes.end() || best->service == Service::kNone ? 0 : best->member;
}

}  // namespace regent::server
