#include "server/spare/route.h"

#include <gtest/gtest.h>

#include <map>
#include <vector>

namespace regent::server {
namespace {

TEST(Route, ServingCountsMoreThanTheZoneAndTheZoneMoreThanHabit) {
  std::vector<Route> routes = {{1, "a", true, true}, {2, "b", true, true}, {3, "b", true, true}};
  EXPECT_EQ(ChooseRoute(routes, 9, "a", 2), 1U);
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 2U);
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 3), 3U);
  routes[0].serves = false;
  EXPECT_NE(ChooseRoute(routes, 9, "a", 1), 1U);
  routes[1].responds = routes[2].responds = false;
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 1U);
  routes[0].responds = false;
  EXPECT_EQ(ChooseRoute(routes, 9, "b", 2), 0U);
  EXPECT_EQ(ChooseRoute({}, 9, "", 0), 0U);
}

TEST(Route, SparesSpreadOverTheMembers) {
  const std::vector<Route> routes = {{1, "", true, true}, {2, "", true, true}, {3, "", true, true}};
  std::map<uint64_t, int> spares;
  for (uint64_t spare = 1; spare <= 300; ++spare) ++spares[ChooseRoute(routes, spare, "", 0)];
  for (const Route& route : routes) EXPECT_GT(spares[route.member], 70);
}

}  // namespace
}  // namespace regent::server
