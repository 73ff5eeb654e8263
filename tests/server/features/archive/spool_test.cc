#include "server/features/archive/spool.h"

#include <gtest/gtest.h>

#include "tests/support/memory_disk.h"

namespace regent::server {
namespace {

constexpr char kSpoolFolder[] = "/member/archive";

storage::ObjectName LogPart(uint64_t number, uint32_t part = 0, bool is_end = true) {
  return {{7, storage::SeriesKind::kLog, {.number = number, .revision = 5}}, part, is_end};
}

class SpoolTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(disk_.CreateFolder("/member").ok()); }

  static Spool Open(storage::Files& files, SpoolLimits limits = {.free_bytes_min = 0}) {
    Spool spool(files, kSpoolFolder, limits);
    spool.Load();
    return spool;
  }

  // Returns how many objects of one block fit.
  static uint64_t Fill(Spool& spool) {
    uint64_t count = 0;
    while (spool.Add(LogPart(count + 1), std::string(4095, 'x'))) ++count;
    return count;
  }

  testing::MemoryDisk disk_;
};

TEST_F(SpoolTest, KeepsItsObjectsInOrderThroughAPowerLoss) {
  Spool before = Open(disk_);
  ASSERT_TRUE(before.Add(LogPart(17, 0, false), "later"));
  ASSERT_TRUE(before.Add(LogPart(2), "replaced"));
  ASSERT_TRUE(before.Add(LogPart(2), "first"));
  const auto crashed = disk_.AfterCrash([](const testing::UnsyncedPiece&) { return false; });
  Spool spool = Open(*crashed);
  EXPECT_EQ(spool.bytes(), before.bytes());
  EXPECT_EQ(spool.First(), LogPart(2));
  EXPECT_EQ(spool.Read(LogPart(2)).value(), "first");
  EXPECT_EQ(spool.FirstAfter(7, 2), LogPart(17, 0, false));
  EXPECT_EQ(spool.FirstAfter(6, 0), std::nullopt);
  EXPECT_TRUE(spool.HasEnd(7, 2));
  EXPECT_FALSE(spool.HasEnd(7, 3));
  EXPECT_FALSE(spool.HasEnd(7, 17));
}

TEST_F(SpoolTest, TakesAQuarterOfTheFreeSpace) {
  disk_.set_capacity(40 << 12);
  Spool spool = Open(disk_);
  EXPECT_EQ(Fill(spool), 10U);
}

TEST_F(SpoolTest, LeavesTheMinimumFree) {
  disk_.set_capacity(40 << 12);
  Spool spool = Open(disk_, {.free_bytes_min = 37 << 12});
  EXPECT_EQ(Fill(spool), 3U);
}

TEST_F(SpoolTest, LimitsTheNumberOfObjects) {
  Spool spool = Open(disk_, {.free_bytes_min = 0, .objects_max = 5});
  EXPECT_EQ(Fill(spool), 5U);
}

TEST_F(SpoolTest, GivesUpItsNewestObjectsWhenTheDiskFills) {
  disk_.set_capacity(40 << 12);
  Spool spool = Open(disk_);
  Fill(spool);
  disk_.set_capacity(16 << 12);
  EXPECT_EQ(spool.Trim(/*needs_all=*/false), 6U);
  EXPECT_TRUE(spool.HasEnd(7, 4));
  EXPECT_EQ(spool.Trim(/*needs_all=*/true), 4U);
  EXPECT_EQ(Fill(spool), 0U);
  EXPECT_EQ(disk_.bytes_used(), 0U);
  spool.Trim(/*needs_all=*/false);
  EXPECT_EQ(Fill(spool), 4U);
}

TEST_F(SpoolTest, LeavesNothingOfAFailedWrite) {
  Spool spool = Open(disk_);
  uint64_t call = 1;
  for (;; ++call) {
    disk_.FailCalls(disk_.calls() + call, 1, testing::DiskFault::kShortWrite);
    if (spool.Add(LogPart(2), "object")) break;
    ASSERT_EQ(spool.bytes(), 0U);
    ASSERT_EQ(Open(disk_).First(), std::nullopt);
  }
  EXPECT_GT(call, 4U);
}

TEST_F(SpoolTest, DropsOneSeriesOrEverything) {
  Spool spool = Open(disk_);
  for (const auto& name : {LogPart(2), LogPart(3, 0, false), LogPart(3, 1), LogPart(4)})
    ASSERT_TRUE(spool.Add(name, "object"));
  spool.Drop(LogPart(3).series);
  EXPECT_EQ(spool.First(), LogPart(2));
  EXPECT_EQ(spool.FirstAfter(7, 2), LogPart(4));
  spool.RemoveAll();
  EXPECT_FALSE(disk_.Exists(kSpoolFolder).value());
}

}  // namespace
}  // namespace regent::server
