// Runs the fuzz target on valid inputs and on their mutations, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::server {

size_t CountRestored(std::string_view input);

namespace {

using namespace std::string_view_literals;

struct ValidInput {
  std::string_view input;
  size_t accepted;
};
constexpr ValidInput kValidInputs[] = {{"\0\0"sv, 2},
                                       {"\1db/state.db\ndb/state.db-wal\0"sv, 3},
                                       {"\2../../state.db\0"sv, 2},
                                       {"\3\0"sv, 2},
                                       {"\4", 2},
                                       {"\5", 3},
                                       {"\6", 2},
                                       {"\7file\n--time\n10m ago\n--bump-revision=7\n--mark-compacted", 1}};
constexpr std::string_view kSeeds[] = {"\netcd/member/snap/db", "\nb/2.key", "\n--initial-cluster=a=http://b:1"};
constexpr std::string_view kTokens[] = {"\n", "../", "/",    "\\",           "--",
                                        "=",  "._",  "\0"sv, "\x03\xf0\xff", "\x01\x80\x01"};

TEST(FuzzRestoreSource, ValidInputsAreReadAndMutantsAreReadOrRefused) {
  std::mt19937_64 random(3);
  for (const auto& [input, accepted] : kValidInputs) {
    EXPECT_EQ(CountRestored(input), accepted) << "kind " << int{input[0]};
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    int harmed = 0;
    for (int i = 0; i < 300; ++i) {
      const std::string rest =
          testing::Mutate(std::string(input.substr(1)), {.seeds = kSeeds, .tokens = kTokens}, random);
      harmed += CountRestored(input[0] + rest) != accepted ? 1 : 0;
    }
    EXPECT_GT(harmed, 0) << "kind " << int{input[0]};
  }
}

}  // namespace
}  // namespace regent::server
