// Runs the fuzz target on mutations of valid inputs, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

// A watch response, a response with a nested transaction, a source and a version.
constexpr std::string_view kSeeds[] = {"\x5a\x0b\x12\x09\x0a\x01k\x10\x02\x18\x02\x20\x01",
                                       "\x0a\x02\x18\x05\x1a\x0b\x22\x09\x1a\x07\x0a\x05\x12\x03\x0a\x01k",
                                       "\x01\x01u\x01p\x01q\x01k\x01r\x01s\x07\x01v\x05", "3.5.21"};
constexpr std::string_view kTokens[] = {"\x38\x01", "\x08\x01", ".", "\xff\xff\xff\xff\xff\xff\xff\xff\x7f"};

TEST(FuzzMoveInput, MutantsAreReadOrRefused) {
  std::mt19937_64 random(3);
  for (const std::string_view seed : kSeeds) {
    for (int i = 0; i < 10'000; ++i) {
      const std::string input = Mutate(std::string(seed), {.seeds = kSeeds, .tokens = kTokens}, random);
      ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    }
  }
}

}  // namespace
}  // namespace regent::testing
