#include "server/base/config/memory_plan.h"

#include "gtest/gtest.h"

namespace regent::server {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

TEST(MemoryPlanTest, WithoutASmallLimitEverythingHasItsFullSize) {
  for (const uint64_t limit : {1024 * kMebibyte, 256'000 * kMebibyte}) {
    const MemoryPlan plan(0, limit);
    EXPECT_EQ(plan.cache_bytes(), 256 * kMebibyte) << limit;
    EXPECT_EQ(plan.Share(64 * kMebibyte), 64 * kMebibyte) << limit;
  }
}

TEST(MemoryPlanTest, FollowsTheCgroupDownToTheMinimum) {
  EXPECT_EQ(MemoryPlan(0, 512 * kMebibyte).Share(64 * kMebibyte), 32 * kMebibyte);
  EXPECT_EQ(MemoryPlan(0, 128 * kMebibyte).cache_bytes(), 32 * kMebibyte);
  EXPECT_EQ(MemoryPlan(0, 50 * kMebibyte).bytes(), kMemorySettingMin);
}

TEST(MemoryPlanTest, ASmallMachineKeepsHalfOfItsMemory) {
  EXPECT_EQ(DefaultMemoryLimit(0, 512 * kMebibyte), 256 * kMebibyte);
  EXPECT_EQ(DefaultMemoryLimit(2048 * kMebibyte, 512 * kMebibyte), 256 * kMebibyte);
  EXPECT_EQ(DefaultMemoryLimit(200 * kMebibyte, 512 * kMebibyte), 200 * kMebibyte);
}

TEST(MemoryPlanTest, TheSettingWinsAndRaisesOnlyTheCache) {
  const MemoryPlan plan(8192 * kMebibyte, 128 * kMebibyte);
  EXPECT_EQ(plan.cache_bytes(), 2048 * kMebibyte);
  EXPECT_EQ(plan.Share(64 * kMebibyte), 64 * kMebibyte);
  EXPECT_EQ(MemoryPlan(UINT64_MAX, 0).Share(256 * kMebibyte), 256 * kMebibyte);
}

TEST(MemoryPlanTest, TheEventsOfARevisionGetWhatTheRestLeaves) {
  EXPECT_EQ(RevisionBytesMax(50 * kMebibyte), 16 * kMebibyte);
  EXPECT_EQ(RevisionBytesMax(128 * kMebibyte), 16 * kMebibyte);
  EXPECT_EQ(RevisionBytesMax(1024 * kMebibyte), 256 * kMebibyte);
  EXPECT_GT(RevisionBytesMax(UINT64_MAX), RevisionBytesMax(8192 * kMebibyte));
}

}  // namespace
}  // namespace regent::server
