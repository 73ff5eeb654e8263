// Runs the fuzz target for cluster files on changed inputs with a fixed seed, so that every build tests it.
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>

#include "server/startup/start/cluster_file.h"
#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

TEST(FuzzClusterFile, ChangedFilesParseOrFail) {
  constexpr auto kSeeds = std::to_array<std::string_view>(
      {"regent cluster 1\n# a comment\nname = shop-17\nnodes = 10.0.0.1, n2.example:2390, fd00::3, [fd00::4]:1\nvoters "
       "= 5\n"
       "archive-keep = 7d\narchive-proxy = http://proxy:3128\nfleet = s3://backups/fleet\n"
       "secret = 10111213-14151617-18191a1b-1c1d1e1f-fc2e2c73\n"});
  constexpr auto kTokens = std::to_array<std::string_view>(
      {" ", "\n", "\r\n", " #", "\"", "'", ":", ",", "[", "]", "%eth0", "/", ";", ">", "\xff"});
  std::mt19937_64 random(1);
  size_t accepted = 0;
  for (size_t i = 0; i < 20'000; ++i) {
    const std::string input = Mutate(std::string(kSeeds[0]), {.seeds = kSeeds, .tokens = kTokens}, random);
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    accepted += server::ParseClusterFile(input).ok() ? 1 : 0;
  }
  EXPECT_GT(accepted, 200U);
}

}  // namespace
}  // namespace regent::testing
