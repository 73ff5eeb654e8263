// Runs the fuzz target on mutations of valid inputs, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

constexpr std::string_view kSeeds[] = {"by=namespace&sort=keys\n/registry/x.io/cats/a/b\n/registry/namespaces/a",
                                       "prefix=%2Fa&groups=1&keys=2\n/a\n/a/b/c\n/a/d\n/ab",
                                       "namespace=a\n/registry/services/specs/a/b"};
constexpr std::string_view kTokens[] = {"/",    "\n",      "&", "\"", "\x1b", "%00", "99999999999999999999",
                                        "\xff", "\xc2\x9b"};

TEST(FuzzUsageInput, AnyKeysAddUpAndStayText) {
  std::mt19937_64 random(3);
  for (const std::string_view seed : kSeeds) {
    for (int i = 0; i < 5'000; ++i) {
      const std::string input = Mutate(std::string(seed), {.seeds = kSeeds, .tokens = kTokens}, random);
      ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    }
  }
}

}  // namespace
}  // namespace regent::testing
