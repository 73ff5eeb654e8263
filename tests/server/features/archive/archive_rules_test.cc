#include "server/features/archive/archive_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace regent::server {
namespace {

using storage::ArchiveHole;
using storage::ArchiveProgress;
using storage::RestorePoint;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int64_t kToday = 1'800'000'000;
constexpr int64_t kYearSeconds = 365 * kDaySeconds;

RestorePoint RestorePointOf(uint64_t number) {
  const auto count = static_cast<int64_t>(number);
  return {number, 10 * count, kToday + count, 99 + number, 100 + number};
}

storage::Series Whole(const RestorePoint& restore_point) {
  return {.id = {.restore_point = restore_point}, .is_complete = true, .bytes = 7};
}

StoredLogs LogsOf(const std::vector<uint64_t>& numbers) {
  StoredLogs logs;
  for (const uint64_t number : numbers) logs.emplace(number, Whole(RestorePointOf(number)));
  return logs;
}

ArchiveProgress Reached(uint64_t number) {
  return {.restorable = RestorePointOf(number),
          .checked = RestorePointOf(1),
          .base = RestorePointOf(1),
          .oldest = RestorePointOf(1).time};
}

TEST(ChooseTime, PrefersTheMachineOnlyWhileItAgreesWithTheBucket) {
  EXPECT_EQ(ChooseTime(kToday + 1, kToday, 0), kToday + 1);
  EXPECT_EQ(ChooseTime(kToday + 6, kToday, 0), kToday);
  EXPECT_EQ(ChooseTime(kToday - kYearSeconds, kToday, kToday - kYearSeconds), kToday);
}

TEST(ChooseTime, WithoutTheBucketTrustsOnlyAClockThatFitsTheLastRestorePoint) {
  EXPECT_EQ(ChooseTime(kToday + kTimeStepMax, std::nullopt, kToday), kToday + kTimeStepMax);
  EXPECT_EQ(ChooseTime(kToday + kTimeStepMax + 1, std::nullopt, kToday), std::nullopt);
  EXPECT_EQ(ChooseTime(kToday - 60, std::nullopt, kToday), std::nullopt);
  EXPECT_EQ(ChooseTime(5, std::nullopt, 0), 5);
}

TEST(BucketTime, KeepsATimeThatFitsAndIsOtherwiseLate) {
  EXPECT_EQ(BucketTime(100, 0, 99.5), 99.5);
  EXPECT_EQ(BucketTime(100, 30, 125), 125);
  EXPECT_EQ(BucketTime(100, 30, 5), 131);
  EXPECT_EQ(BucketTime(100, 0, 131), 101);
}

TEST(Follow, StopsAtAGapAndAtAnotherHistory) {
  StoredLogs logs = LogsOf({2, 3, 5});
  EXPECT_EQ(Follow(RestorePointOf(1), logs), RestorePointOf(3));
  ++logs[3].id.restore_point.previous;
  EXPECT_EQ(Follow(RestorePointOf(1), logs), RestorePointOf(2));
}

TEST(AddLogs, NeedsABaseAndKeepsTheLogsBehindAGap) {
  StoredLogs logs = LogsOf({2, 3, 5});
  ArchiveProgress progress;
  AddLogs(logs, progress);
  EXPECT_EQ(progress, ArchiveProgress());
  AddBase(Whole(RestorePointOf(1)), logs, progress);
  EXPECT_EQ(progress.restorable, RestorePointOf(3));
  EXPECT_EQ(progress.log_bytes, 14U);
  EXPECT_THAT(progress.holes, IsEmpty());
  EXPECT_THAT(logs, ElementsAre(::testing::Key(5)));
}

TEST(AddBase, RecordsAHoleOnlyAheadOfTheLog) {
  StoredLogs logs = LogsOf({8});
  ArchiveProgress progress = Reached(4);
  AddBase(Whole(RestorePointOf(3)), logs, progress);
  EXPECT_EQ(progress.restorable, RestorePointOf(4));
  AddBase(Whole(RestorePointOf(7)), logs, progress);
  EXPECT_EQ(progress.restorable, RestorePointOf(8));
  EXPECT_THAT(progress.holes, ElementsAre(ArchiveHole{RestorePointOf(4), RestorePointOf(7)}));
}

TEST(AddBase, JoinsTheOldestOfTooManyHoles) {
  StoredLogs logs;
  ArchiveProgress progress = Reached(1);
  for (uint64_t hole = 1; hole <= kHolesMax + 1; ++hole) AddBase(Whole(RestorePointOf(10 * hole)), logs, progress);
  ASSERT_EQ(progress.holes.size(), kHolesMax);
  EXPECT_EQ(progress.holes.front(), (ArchiveHole{RestorePointOf(1), RestorePointOf(20)}));
}

TEST(Reconcile, FindsWhatAFormerLeaderHasSent) {
  StoredLogs logs = LogsOf({2, 3, 4, 5});
  ArchiveProgress progress = Reached(2);
  Reconcile({Whole(RestorePointOf(1)), Whole(RestorePointOf(4)), {.id = {.restore_point = RestorePointOf(5)}}}, logs,
            progress);
  EXPECT_EQ(progress.base, RestorePointOf(4));
  EXPECT_EQ(progress.restorable, RestorePointOf(5));
  EXPECT_EQ(progress.checked, RestorePointOf(5));
  EXPECT_THAT(progress.holes, IsEmpty());
}

TEST(Reconcile, GoesBackToALostLogAndGivesUpWithoutItsBase) {
  StoredLogs logs = LogsOf({2, 4});
  ArchiveProgress progress = Reached(4);
  Reconcile({Whole(RestorePointOf(1))}, logs, progress);
  EXPECT_EQ(progress.restorable, RestorePointOf(2));
  Reconcile({}, logs, progress);
  EXPECT_EQ(progress.restorable, RestorePoint());
}

// The cluster keeps its restore points from 10 to 20.
bool HasForeign(const std::vector<RestorePoint>& restore_points) {
  std::vector<storage::Series> listed;
  std::ranges::transform(restore_points, std::back_inserter(listed), Whole);
  const auto own = [](uint64_t number) {
    return number >= 10 && number <= 20 ? std::optional(RestorePointOf(number)) : std::nullopt;
  };
  return FindForeign(listed, {.newest = {RestorePointOf(20)}, .progress = Reached(2)}, own).has_value();
}

RestorePoint Twin(uint64_t number) {
  RestorePoint restore_point = RestorePointOf(number);
  restore_point.id += 1000;
  return restore_point;
}

TEST(FindForeign, FindsRestorePointsThatTheClusterLacks) {
  EXPECT_FALSE(
      HasForeign({RestorePointOf(2), RestorePointOf(5), RestorePointOf(6), RestorePointOf(20), RestorePointOf(1)}));
  EXPECT_TRUE(HasForeign({RestorePointOf(21)}));
  EXPECT_TRUE(HasForeign({Twin(15)}));
  EXPECT_TRUE(HasForeign({Twin(2)}));
  EXPECT_TRUE(HasForeign({RestorePointOf(5), Twin(5)}));
}

// Otherwise the leader would follow the other history to its end, and wait there for good.
TEST(FindForeign, FindsABrokenChainAmongRestorePointsThatAreNotKept) {
  EXPECT_TRUE(HasForeign({Twin(5), RestorePointOf(6)}));
}

TEST(IsBaseDue, WeeklyOrForALongLogButNotWithinTenIntervals) {
  ArchiveProgress progress{.base = {.time = kToday}, .base_bytes = 100, .log_bytes = 100};
  EXPECT_FALSE(IsBaseDue(progress, {}, 50, kToday + 7 * kDaySeconds - 1));
  EXPECT_TRUE(IsBaseDue(progress, {}, 50, kToday + 7 * kDaySeconds));
  EXPECT_TRUE(IsBaseDue(progress, {.keep_seconds = 4000}, 50, kToday + 1000));
  EXPECT_TRUE(IsBaseDue(progress, {}, 50, kToday - kYearSeconds));
  progress.log_bytes = 101;
  EXPECT_TRUE(IsBaseDue(progress, {}, 50, kToday + 600));
  EXPECT_FALSE(IsBaseDue(progress, {}, 50, kToday + 599));
  EXPECT_FALSE(IsBaseDue(progress, {}, 101, kToday + 600));
}

// Returns the index of the base. All times are days, and 30 are kept.
uint64_t KeptOf(const std::vector<int64_t>& times, int64_t now) {
  std::vector<RestorePoint> bases;
  bases.reserve(times.size());
  for (const int64_t time : times) bases.push_back({.number = bases.size(), .time = kToday + time * kDaySeconds});
  return FirstKept(bases, 30 * kDaySeconds, kToday + now * kDaySeconds).value_or(bases.front()).number;
}

// What precedes the first complete base may belong to a damaged one, which the bucket's versions can bring back.
TEST(FirstKept, AllowsNoDeletionBeforeAYoungBase) {
  const std::vector<RestorePoint> bases = {{.number = 5, .time = kToday}, {.number = 9, .time = kToday + 50}};
  EXPECT_EQ(FirstKept(bases, 100, kToday + 100), std::nullopt);
  EXPECT_EQ(FirstKept(bases, 100, kToday + 101), bases.front());
}

TEST(FirstKept, IsTheNewestOldBaseButNeverTheLast) {
  EXPECT_EQ(KeptOf({0, 7, 14, 21, 28, 35}, 37), 0U);
  EXPECT_EQ(KeptOf({0, 7, 14, 21, 28, 35}, 38), 1U);
  EXPECT_EQ(KeptOf({0, 7, 14}, 44), 1U);
  EXPECT_EQ(KeptOf({0}, 44), 0U);
}

TEST(FirstKept, CountsNoJumpOfTheClock) {
  EXPECT_EQ(KeptOf({0, 7, 14}, 379), 0U);
  EXPECT_EQ(KeptOf({0, 7, 379, 386}, 387), 0U);
  EXPECT_EQ(KeptOf({0, -358, -351, 21}, 22), 0U);
  EXPECT_EQ(KeptOf({0, 1, 21, 2, 22, 3}, 4), 0U);
  EXPECT_EQ(KeptOf({0, 365, 7, 21, 35}, 40), 2U);
}

}  // namespace
}  // namespace regent::server
