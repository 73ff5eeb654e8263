// Runs the fuzz target on mutations of valid inputs, with a fixed seed.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/mutate_text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace regent::testing {
namespace {

constexpr std::string_view kSeeds[] = {
    std::string_view("k8s\0\x12\x06\x0a\x04\x4a\x02\x08\x01", 12),
    R"({"metadata": {"deletionTimestamp": "2026-01-02T03:04:05Z"}})",
    R"({"metadata": {"uid": "u", "ownerReferences": [{"kind": "y", "uid": "u"}]}, "data": {"a": "b"}})",
    R"({"metadata": {}, "spec": {"claimRef": {"uid": "u"}, "ports": [{"nodePort": 1}], "csi": {}}})",
    "k8s:enc:kms:v2:name:\x12\x01k",
    "/registry/example.com/widgets/a/b",
    "namespace=shop&revision=7&take-back=8-9&yes",
    "prefix=/a&time=1700000000&resumed=8-&force",
    "running\n7\nnote\noutput\n"};
constexpr std::string_view kTokens[] = {"/", "\n", "'", "\x1b", "[", "1e999", "services", "k8s:", "\xff\xff\xff\x7f"};

TEST(FuzzUndoInput, MutantsAreReadOrRefused) {
  std::mt19937_64 random(3);
  for (const std::string_view seed : kSeeds) {
    for (int i = 0; i < 25'000; ++i) {
      const std::string input = Mutate(std::string(seed), {.seeds = kSeeds, .tokens = kTokens}, random);
      ASSERT_EQ(LLVMFuzzerTestOneInput(reinterpret_cast<const uint8_t*>(input.data()), input.size()), 0);
    }
  }
}

}  // namespace
}  // namespace regent::testing
