// Runs the fuzz target on environment files and mutations of them, with a fixed seed.
#include <gtest/gtest.h>

#include <array>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

constexpr auto kSeeds =
    std::to_array<std::string_view>({"A=1\nB=2 \r\n# c\nC=3", "C='a\nA=b' \"c\\\"\"d\nB=\\\n2\n;\\\n\nexport A=1\n"});
constexpr auto kTokens =
    std::to_array<std::string_view>({"\n", "\r", "\\", "'", "\"", "#", " ", "=", "A=", "B=", "\xff"});

TEST(EnvironmentFileFuzz, AChangeOfAnyMutantAffectsOnlyItsOwnVariables) {
  std::mt19937_64 random(1);
  for (const std::string_view seed : kSeeds) {
    for (int i = 0; i < 10'000; ++i) {
      const std::string mutant = Mutate(std::string(seed), {kSeeds, kTokens}, random);
      ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(mutant.data()), mutant.size()), 0);
    }
  }
}

}  // namespace
}  // namespace regent::testing
