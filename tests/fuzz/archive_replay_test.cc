// Runs the fuzz target on valid names and times, and with up to five random changes of the archive, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "storage/archive/names.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

TEST(FuzzArchive, NamesAndTimesAreRead) {
  const storage::ObjectName name{{1, storage::SeriesKind::kLog, {2, 5, 20, 1, 2}}, 1, true};
  for (const std::string& input :
       std::vector<std::string>{name.Text(), "1970-01-02T03:04:05Z", "1970-01-02 04:04 +01:00", "@7", "2 days ago"}) {
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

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
