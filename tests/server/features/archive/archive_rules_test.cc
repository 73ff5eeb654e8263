#include "server/features/archive/archive_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace regent::server {
namespace {

using storage::ArchiveHole;
using storage::ArchiveProgress;
using storage::Mark;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr int64_t kToday = 1'800'000'000;
constexpr int64_t kYearSeconds = 365 * kDaySeconds;

Mark MarkOf(uint64_t number) {
  const auto count = static_cast<int64_t>(number);
  return {number, 10 * count, kToday + count, 99 + number, 100 + number};
}

storage::Series Whole(const Mark& mark) { return {.id = {.mark = mark}, .is_complete = true, .bytes = 7}; }

StoredLogs LogsOf(const std::vector<uint64_t>& numbers) {
  StoredLogs logs;
  for (const uint64_t number : numbers) logs.emplace(number, Whole(MarkOf(number)));
  return logs;
}

ArchiveProgress Reached(uint64_t number) {
  return {.restorable = MarkOf(number), .checked = MarkOf(1), .base = MarkOf(1), .oldest = MarkOf(1).time};
}

TEST(ChooseTime, PrefersTheMachineOnlyWhileItAgreesWithTheBucket) {
  EXPECT_EQ(ChooseTime(kToday + 1, kToday, 0), kToday + 1);
  EXPECT_EQ(ChooseTime(kToday + 6, kToday, 0), kToday);
  EXPECT_EQ(ChooseTime(kToday - kYearSeconds, kToday, kToday - kYearSeconds), kToday);
}

TEST(ChooseTime, WithoutTheBucketTrustsOnlyAClockThatFitsTheLastMark) {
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
  EXPECT_EQ(Follow(MarkOf(1), logs), MarkOf(3));
  ++logs[3].id.mark.previous;
  EXPECT_EQ(Follow(MarkOf(1), logs), MarkOf(2));
}

TEST(AddLogs, NeedsABaseAndKeepsTheLogsBehindAGap) {
  StoredLogs logs = LogsOf({2, 3, 5});
  ArchiveProgress progress;
  AddLogs(logs, progress);
  EXPECT_EQ(progress, ArchiveProgress());
  AddBase(Whole(MarkOf(1)), logs, progress);
  EXPECT_EQ(progress.restorable, MarkOf(3));
  EXPECT_EQ(progress.log_bytes, 14U);
  EXPECT_THAT(progress.holes, IsEmpty());
  EXPECT_THAT(logs, ElementsAre(::testing::Key(5)));
}

TEST(AddBase, RecordsAHoleOnlyAheadOfTheLog) {
  StoredLogs logs = LogsOf({8});
  ArchiveProgress progress = Reached(4);
  AddBase(Whole(MarkOf(3)), logs, progress);
  EXPECT_EQ(progress.restorable, MarkOf(4));
  AddBase(Whole(MarkOf(7)), logs, progress);
  EXPECT_EQ(progress.restorable, MarkOf(8));
  EXPECT_THAT(progress.holes, ElementsAre(ArchiveHole{MarkOf(4), MarkOf(7)}));
}

TEST(AddBase, JoinsTheOldestOfTooManyHoles) {
  StoredLogs logs;
  ArchiveProgress progress = Reached(1);
  for (uint64_t hole = 1; hole <= kHolesMax + 1; ++hole) AddBase(Whole(MarkOf(10 * hole)), logs, progress);
  ASSERT_EQ(progress.holes.size(), kHolesMax);
  EXPECT_EQ(progress.holes.front(), (ArchiveHole{MarkOf(1), MarkOf(20)}));
}

TEST(Reconcile, FindsWhatAFormerLeaderHasSent) {
  StoredLogs logs = LogsOf({2, 3, 4, 5});
  ArchiveProgress progress = Reached(2);
  Reconcile({Whole(MarkOf(1)), Whole(MarkOf(4)), {.id = {.mark = MarkOf(5)}}}, logs, progress);
  EXPECT_EQ(progress.base, MarkOf(4));
  EXPECT_EQ(progress.restorable, MarkOf(5));
  EXPECT_EQ(progress.checked, MarkOf(5));
  EXPECT_THAT(progress.holes, IsEmpty());
}

TEST(Reconcile, GoesBackToALostLogAndGivesUpWithoutItsBase) {
  StoredLogs logs = LogsOf({2, 4});
  ArchiveProgress progress = Reached(4);
  Reconcile({Whole(MarkOf(1))}, logs, progress);
  EXPECT_EQ(progress.restorable, MarkOf(2));
  Reconcile({}, logs, progress);
  EXPECT_EQ(progress.restorable, Mark());
}

// The cluster keeps its marks from 10 to 20.
bool HasForeign(const std::vector<Mark>& marks) {
  std::vector<storage::Series> listed;
  std::ranges::transform(marks, std::back_inserter(listed), Whole);
  const auto own = [](uint64_t number) {
    return number >= 10 && number <= 20 ? std::optional(MarkOf(number)) : std::nullopt;
  };
  return FindForeign(listed, {.newest = {MarkOf(20)}, .progress = Reached(2)}, own).has_value();
}

Mark Twin(uint64_t number) {
  Mark mark = MarkOf(number);
  mark.id += 1000;
  return mark;
}

TEST(FindForeign, FindsMarksThatTheClusterLacks) {
  EXPECT_FALSE(HasForeign({MarkOf(2), MarkOf(5), MarkOf(6), MarkOf(20), MarkOf(1)}));
  EXPECT_TRUE(HasForeign({MarkOf(21)}));
  EXPECT_TRUE(HasForeign({Twin(15)}));
  EXPECT_TRUE(HasForeign({Twin(2)}));
  EXPECT_TRUE(HasForeign({MarkOf(5), Twin(5)}));
}

// Otherwise the leader would follow the other history to its end, and wait there for good.
TEST(FindForeign, FindsABrokenChainAmongMarksThatAreNotKept) { EXPECT_TRUE(HasForeign({Twin(5), MarkOf(6)})); }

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
  std::vector<Mark> bases;
  bases.reserve(times.size());
  for (const int64_t time : times) bases.push_back({.number = bases.size(), .time = kToday + time * kDaySeconds});
  return FirstKept(bases, 30 * kDaySeconds, kToday + now * kDaySeconds).value_or(bases.front()).number;
}

// What precedes the first complete base may belong to a damaged one, which the bucket's versions can bring back.
TEST(FirstKept, AllowsNoDeletionBeforeAYoungBase) {
  const std::vector<Mark> bases = {{.number = 5, .time = kToday}, {.number = 9, .time = kToday + 50}};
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
