#include "api/contract/reused_buffer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

namespace regent {
namespace {

size_t CapacityAfter(std::vector<uint64_t>& buffer, size_t used) {
  buffer.resize(used);
  ClearForReuse(buffer);
  EXPECT_TRUE(buffer.empty());
  return buffer.capacity();
}

TEST(ReusedBufferTest, ASmallBufferIsAlwaysKept) {
  std::vector<uint64_t> buffer;
  EXPECT_EQ(CapacityAfter(buffer, 10'000), 10'000U);
  EXPECT_EQ(CapacityAfter(buffer, 0), 10'000U);
}

TEST(ReusedBufferTest, ALargeBufferIsKeptUntilTheBurstEnds) {
  std::vector<uint64_t> buffer;
  EXPECT_EQ(CapacityAfter(buffer, 100'000), 100'000U);
  EXPECT_EQ(CapacityAfter(buffer, 20'000), 100'000U);
  EXPECT_EQ(CapacityAfter(buffer, 10), 0U);
}

}  // namespace
}  // namespace regent
