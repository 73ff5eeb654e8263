// Runs the fuzz target on mutations of valid inputs, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/transport/forward/spare_wire.h"
#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

constexpr std::string_view kTokens[] = {"%", "?", "&", "\x08\x01", "\xff\xff\xff\xff\xff\xff\xff\xff\x7f"};

std::vector<std::string> ValidMessages() {
  const server::KnownHistory history{.epoch = {.voters = 7}, .left_behind = {{3, {}}}, .returning = {"key"}};
  return {server::EncodeCaller(nullptr, {7, 8}, 2),
          server::EncodeSpareReport({.version = "1.0", .peer_urls = {"https://a:1"}, .history = history.epoch}),
          server::EncodeSpareAnswer({.members = {{1, "n", "z", "key", {"u"}}},
                                     .terms = {{}},
                                     .alarms = {{1, api::AlarmType::kCorrupt}},
                                     .history = history}),
          server::EncodeControlCall({.method = "POST", .target = "/a%20b?c=d&e", .body = "f"}, false),
          server::EncodeControlResponse({.status = 200, .headers = {{"a", "b"}}, .body = "c"}),
          server::EncodeKnownHistory(history)};
}

TEST(FuzzSpareWire, MutantsAreReadOrRefused) {
  std::mt19937_64 random(3);
  const std::vector<std::string> messages = ValidMessages();
  const std::vector<std::string_view> seeds(messages.begin(), messages.end());
  for (const std::string& seed : messages) {
    for (int i = 0; i < 5'000; ++i) {
      const std::string input = Mutate(seed, {.seeds = seeds, .tokens = kTokens}, random);
      ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    }
  }
}

}  // namespace
}  // namespace regent::testing
