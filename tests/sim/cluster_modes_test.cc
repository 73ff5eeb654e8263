// The limits of real modes. program_test.cc tests the rules with made-up ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "glog/logging.h"
#include "tests/sim/cluster_modes.h"
#include "tests/sim/seeds.h"

namespace regent::sim {
namespace {

TEST(ClusterModes, ASiteThatExcusesEveryRoundFailsAlthoughEachSeedPasses) {
  FLAGS_minloglevel = google::FATAL;
  const std::vector<Mode> modes = ClusterModes();
  ::testing::internal::CaptureStdout();
  const int code =
      RunSeeds(*std::ranges::find(modes, "site", &Mode::name),
               {.first = {.mutants = {.excuses_every_round = true}}, .seeds = 20, .needs_coverage = false});
  EXPECT_THAT(
      ::testing::internal::GetCapturedStdout(),
      ::testing::AllOf(::testing::HasSubstr("TOO MANY histories"), ::testing::HasSubstr("sim: 20 passed, 1 failed")));
  EXPECT_EQ(code, EXIT_FAILURE);
}

}  // namespace
}  // namespace regent::sim
