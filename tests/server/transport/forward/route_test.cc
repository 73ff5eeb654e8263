#include "server/transport/forward/route.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

namespace regent::server {
namespace {

TEST(Route, ServingCountsMoreThanTheZoneAndTheZoneMoreThanHabit) {
  std::vector<Route> routes = {{1, "a", Service::kServes}, {2, "b", Service::kServes}, {3, "b", Service::kServes}};
  EXPECT_EQ(ChooseRoute(routes, 9, "a", 2), 1U);
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 2U);
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 3), 3U);
  routes[0].service = Service::kRecovers;
  EXPECT_NE(ChooseRoute(routes, 9, "a", 1), 1U);
  routes[1].service = routes[2].service = Service::kResponds;
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 1U);
  for (Route& route : routes) route.service = Service::kNone;
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 0U);
  EXPECT_EQ(ChooseRoute({}, 9, "", 0), 0U);
}

TEST(Route, SparesSpreadOverTheMembers) {
  const std::vector<Route> routes = {{1, "", Service::kServes}, {2, "", Service::kServes}, {3, "", Service::kServes}};
  std::map<uint64_t, int> spares;
  for (uint64_t spare = 1; spare <= 300; ++spare) ++spares[ChooseRoute(routes, spare, "", 0)];
  for (const Route& route : routes) EXPECT_GT(spares[route.member], 70);
}

}  // namespace
}  // namespace regent::server
