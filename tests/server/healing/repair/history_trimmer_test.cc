// The leader compacts the oldest history when space runs out.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "api/contract/errors.h"
#include "server/healing/repair/history_rules.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

// The quota is 10,000 bytes. Each revision has added one byte of history, and those after `old` are recent.
std::optional<HistoryCut> CutOf(int64_t live, int64_t history, int64_t old, SpaceAlarmAge alarm = SpaceAlarmAge::kNone,
                                int64_t request_bytes_max = 100) {
  const HistoryFacts facts{.used_bytes = live + history,
                           .quota_bytes = 10'000,
                           .request_bytes_max = request_bytes_max,
                           .alarm = alarm,
                           .old_revision = old,
                           .revision = history + 50};
  const std::optional<HistoryCut> cut = ChooseHistoryCut(facts, [=](int64_t at) { return std::min(at, history); });
  EXPECT_TRUE(NeedsSpace(facts) || !cut.has_value());
  return cut;
}

TEST(HistoryRules, OldHistoryGoesFromEightyPercentDownToSeventy) {
  EXPECT_EQ(CutOf(1000, 6999, 5000), std::nullopt);
  EXPECT_EQ(CutOf(1000, 7000, 5000), (HistoryCut{1000, 1000, false}));
  EXPECT_EQ(CutOf(1000, 7000, 300), (HistoryCut{300, 300, false}));
}

TEST(HistoryRules, RecentHistoryGoesOnlyIfWritesWouldFail) {
  EXPECT_EQ(CutOf(1000, 8499, 0), std::nullopt);
  EXPECT_EQ(CutOf(1000, 8500, 0), (HistoryCut{1000, 1000, true}));
  EXPECT_EQ(CutOf(1000, 8500, 1200), (HistoryCut{1200, 1200, false})) << "the old history suffices";
  EXPECT_EQ(CutOf(1000, 8200, 0, SpaceAlarmAge::kNew), (HistoryCut{700, 700, true}));
  EXPECT_EQ(CutOf(1000, 6000, 0, SpaceAlarmAge::kNew, 3500), (HistoryCut{4000, 4000, true})) << "for a large write";
}

TEST(HistoryRules, ACompactionMustBeWorthItsLoss) {
  EXPECT_EQ(CutOf(9800, 99, 99), std::nullopt);
  EXPECT_EQ(CutOf(9800, 100, 0), (HistoryCut{100, 100, true})) << "later revisions free nothing more";
  EXPECT_EQ(CutOf(9000, 50, 0, SpaceAlarmAge::kLasting), std::nullopt);
  EXPECT_EQ(CutOf(8999, 50, 0, SpaceAlarmAge::kNew), (HistoryCut{50, 50, true})) << "it ends the alarm";
}

TEST(HistoryRules, FullDisksCostTheOldHistoryFirst) {
  EXPECT_EQ(CutOf(1000, 2000, 1500, SpaceAlarmAge::kNew), std::nullopt);
  EXPECT_EQ(CutOf(1000, 2000, 1500, SpaceAlarmAge::kLasting), (HistoryCut{1500, 1500, false}));
  EXPECT_EQ(CutOf(1000, 2000, 10, SpaceAlarmAge::kLasting), (HistoryCut{2000, 2000, true}));
}

TEST(HistoryRules, WithoutAQuotaOnlyFullDisksCostHistory) {
  HistoryFacts facts{.used_bytes = 1 << 30, .quota_bytes = 0, .alarm = SpaceAlarmAge::kNew, .revision = 1 << 29};
  const auto freed_by = [](int64_t at) { return at; };
  EXPECT_FALSE(NeedsSpace(facts));
  EXPECT_EQ(ChooseHistoryCut(facts, freed_by), std::nullopt);
  facts.alarm = SpaceAlarmAge::kLasting;
  EXPECT_TRUE(NeedsSpace(facts));
  EXPECT_EQ(ChooseHistoryCut(facts, freed_by), (HistoryCut{1 << 29, 1 << 29, true}));
}

TEST(RevisionTimes, ARevisionIsOldAfterFiveMinutes) {
  RevisionTimes times;
  for (int second = 0; second < 1000; ++second) {
    times.Note(MonotonicTime() + std::chrono::seconds(second), 1000 + second);
    EXPECT_EQ(times.old_revision(), second < 300 ? 0 : 1000 + (second - 300) / 5 * 5);
  }
  times.Note(MonotonicTime() + std::chrono::hours(1), 5000);
  EXPECT_EQ(times.old_revision(), 1995);
}

class HistoryTrimmerTest : public ::testing::Test {
 protected:
  void Begin(bool healing) {
    cluster_.emplace(3, [healing](NodeOptions& options) {
      options.self_healing = healing;
      options.quota_bytes = options.member_id == 3 ? 1'000'000 : 2'000'000;
      options.request_bytes_max = 20'000;
    });
    cluster_->AwaitLeader();
    cluster_->RunFor(std::chrono::seconds(15));
  }
  // Each write takes 1% of the smallest quota.
  absl::Status Overwrite(int count, Duration pause, uint64_t member = 3) {
    absl::Status status;
    for (int i = 0; i < count; ++i) {
      status.Update(cluster_->Put(member, "key", std::string(9920, 'v')));
      cluster_->RunFor(pause);
    }
    return status;
  }
  int64_t compacted() { return cluster_->store(cluster_->leader()).view()->compacted().value; }

  std::optional<VirtualCluster> cluster_;
};

TEST_F(HistoryTrimmerTest, ASteadyWriterStaysNearEightyPercentOfTheSmallestQuota) {
  Begin(true);
  for (int i = 0; i < 150; ++i) {
    ASSERT_TRUE(Overwrite(1, std::chrono::seconds(5)).ok());
    ASSERT_LT(cluster_->store(3).view()->logical_size(), 800'000);
  }
  EXPECT_GT(cluster_->store(3).view()->logical_size(), 680'000);
}

TEST_F(HistoryTrimmerTest, ANewLeaderKnowsTheAgeOfTheHistory) {
  Begin(true);
  ASSERT_TRUE(Overwrite(75, std::chrono::seconds(0)).ok());
  cluster_->RunFor(std::chrono::minutes(6));
  const uint64_t former = cluster_->leader();
  cluster_->Crash(former);
  cluster_->RunFor(std::chrono::seconds(10));
  cluster_->Restart(former);
  cluster_->RunFor(std::chrono::seconds(60));
  EXPECT_EQ(compacted(), 0);
  ASSERT_TRUE(Overwrite(6, std::chrono::seconds(1)).ok());
  EXPECT_GT(compacted(), 0);
}

TEST_F(HistoryTrimmerTest, AfterARestartOfAllMembersAllHistoryIsRecent) {
  Begin(true);
  ASSERT_TRUE(Overwrite(75, std::chrono::seconds(0)).ok());
  cluster_->RunFor(std::chrono::minutes(6));
  for (const uint64_t id : {1, 2, 3}) {
    cluster_->Crash(id);
    cluster_->Restart(id);
  }
  cluster_->RunFor(std::chrono::seconds(15));
  ASSERT_TRUE(Overwrite(15, std::chrono::seconds(1)).ok());
  EXPECT_EQ(compacted(), 0);
  EXPECT_TRUE(Overwrite(100, std::chrono::seconds(1)).ok());
}

TEST_F(HistoryTrimmerTest, AnAlarmThatABurstHasRaisedEndsOnlyWithHealing) {
  for (const bool healing : {true, false}) {
    Begin(healing);
    ASSERT_TRUE(Overwrite(92, std::chrono::seconds(0)).ok());
    EXPECT_EQ(cluster_->Put(3, "key", std::string(100'000, 'v')), api::ErrNoSpace());
    cluster_->RunFor(std::chrono::seconds(10));
    EXPECT_EQ(Overwrite(1, std::chrono::minutes(6)).ok(), healing);
    EXPECT_EQ(compacted() > 0, healing);
  }
}

}  // namespace
}  // namespace regent::server
