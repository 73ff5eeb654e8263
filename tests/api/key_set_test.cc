#include "api/contract/key_set.h"

#include <random>
#include <set>
#include <string>
#include <vector>

#include "api/contract/key_range.h"
#include "gtest/gtest.h"

namespace regent::api {
namespace {

TEST(KeySet, CoversARangeExactlyIfItHasAllItsKeys) {
  const std::string zero(1, '\0');
  const std::vector<std::string> bounds = {zero, "a", "a" + zero, "ab", "b", "b" + zero, "c", "\xff"};
  std::vector<std::string> keys = bounds;  // and one in each gap
  for (const std::string& bound : bounds) keys.push_back(bound + zero + "x");
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is seeded
  const auto draw_end = [&] { return random() % 3 == 0 ? std::string() : bounds[random() % bounds.size()]; };
  int covered = 0;
  for (int round = 0; round < 5000; ++round) {
    KeySet set;
    std::set<std::string> model;
    for (size_t left = random() % 6; left > 0; --left) {
      const std::string& key = bounds[random() % bounds.size()];
      const std::string end = draw_end();
      if (RangeIsEmpty(key, end)) continue;
      set.Add(key, end);
      for (const std::string& one : keys) {
        if (RangeContains(key, end, one)) model.insert(one);
      }
    }
    const std::string& key = bounds[random() % bounds.size()];
    const std::string end = draw_end();
    bool has_all = model.contains(key);
    for (const std::string& one : keys) has_all &= !RangeContains(key, end, one) || model.contains(one);
    ASSERT_EQ(set.Covers(key, end), has_all) << "round " << round;
    covered += has_all ? 1 : 0;
  }
  EXPECT_GT(covered, 1000);
  EXPECT_LT(covered, 4000);
}

}  // namespace
}  // namespace regent::api
