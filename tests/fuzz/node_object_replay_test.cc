// Runs the fuzz target on mutations of a valid Node object, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"
#include "tests/support/compressed_objects.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

// k8s 00, Unknown{raw = Node{metadata = ObjectMeta{name "n1", labels {os: linux}, {zone: eu-1a}}}}
constexpr std::string_view kObject(
    "k8s\0\x12\x3f\x0a\x3d\x0a\x02n1\x5a\x0b\x0a\x02os\x12\x05linux\x5a\x24\x0a\x1btopology.kubernetes.io/zone\x12\x05"
    "eu-1a\x62\x04\x0a\x02xy",
    69);
constexpr std::string_view kSeeds[] = {kObject};
constexpr std::string_view kTokens[] = {
    std::string_view("k8s\0", 4), "\x0a", "\x12", "\x5a", "\xff\xff\xff\x7f", "\x13", "topology.kubernetes.io/zone"};

TEST(FuzzNodeObject, MutantsOfANodeObjectHaveAZoneOrNone) {
  std::mt19937_64 random(3);
  const std::string valid[] = {std::string(kObject), server::CompressObject(kObject)};
  for (int i = 0; i < 200'000; ++i) {
    const std::string input = Mutate(valid[i % 2], {.seeds = kSeeds, .tokens = kTokens}, random);
    ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
  }
}

}  // namespace
}  // namespace regent::testing
