// Runs the fuzz target with up to five random changes of the archive, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

TEST(FuzzArchive, ChangedArchivesAreRestoredOrRefused) {
  std::mt19937_64 random(3);
  for (size_t round = 0; round < 5'000; ++round) {
    std::vector<uint8_t> input(round == 0 ? 0 : 4 * (1 + round % 5));
    for (size_t at = 0; at < input.size(); ++at)
      input[at] = static_cast<uint8_t>(at % 8 == 3 ? random() % 9 : random());
    ASSERT_EQ(LLVMFuzzerTestOneInput(input.data(), input.size()), 0);
  }
}

}  // namespace
}  // namespace regent::testing
