// Followers notice a silent leader early on a quiet network, and as late as the election timeout on a noisy one.
#include "server/core/replica/leader_watch.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr raft::NodeId kHeardLeader{1}, kNextLeader{2};

class LeaderSilenceTest : public ::testing::Test {
 protected:
  void Hear(Duration gap, raft::NodeId from = kHeardLeader) { silence_.OnMessage(from, from, now_ += gap); }
  void HearQuietly(Duration time, raft::NodeId from = kHeardLeader) {
    for (const MonotonicTime end = now_ + time; now_ < end;) Hear(milliseconds(100), from);
  }
  Duration Limit() const { return silence_.Limit(now_); }

  MonotonicTime now_ = MonotonicTime() + std::chrono::hours(100);
  LeaderSilence silence_{milliseconds(100), seconds(1)};
};

TEST_F(LeaderSilenceTest, TheLimitFallsOnlyAfterTenElectionTimeouts) {
  HearQuietly(seconds(10));
  EXPECT_EQ(silence_.TimeLeft(kHeardLeader, now_), std::nullopt);
  HearQuietly(milliseconds(100));
  EXPECT_EQ(silence_.TimeLeft(kHeardLeader, now_ + milliseconds(20)), milliseconds(280));
  EXPECT_EQ(silence_.TimeLeft(kNextLeader, now_), std::nullopt);
}

TEST_F(LeaderSilenceTest, AGapCountsTwiceForAnHourButNeverBeyondTheElectionTimeout) {
  HearQuietly(seconds(11));
  Hear(milliseconds(250));
  HearQuietly(minutes(60));
  EXPECT_EQ(Limit(), milliseconds(500));
  HearQuietly(minutes(10));
  EXPECT_EQ(Limit(), milliseconds(300));
  Hear(milliseconds(900));
  EXPECT_EQ(Limit(), seconds(1));
}

TEST_F(LeaderSilenceTest, ADeposedLeaderThatSpeaksSoonWasAFalseAlarm) {
  HearQuietly(seconds(11));
  silence_.Suspect();
  Hear(milliseconds(340), kNextLeader);
  silence_.OnMessage(kHeardLeader, kNextLeader, now_ += milliseconds(10));
  EXPECT_EQ(Limit(), milliseconds(700));
}

TEST_F(LeaderSilenceTest, FailuresAndTransfersAreNoGaps) {
  HearQuietly(seconds(11));
  silence_.Suspect();
  Hear(seconds(2));
  silence_.Forget(kHeardLeader);
  Hear(milliseconds(400));
  Hear(milliseconds(400), kNextLeader);
  silence_.OnMessage(kHeardLeader, raft::kNobody, now_);
  Hear(milliseconds(400), kNextLeader);
  EXPECT_EQ(Limit(), milliseconds(300));
}

TEST(LeaderSilence, TheLeastLimitGrowsWithEitherFlagAndDoesNotShrink) {
  const auto least = [](Duration heartbeat, Duration election) {
    LeaderSilence silence(heartbeat, election);
    MonotonicTime now = MonotonicTime() + std::chrono::hours(100);
    for (int i = 0; i < 1000; ++i) silence.OnMessage(kHeardLeader, kHeardLeader, now += heartbeat);
    return silence.Limit(now);
  };
  EXPECT_EQ(least(milliseconds(200), seconds(1)), milliseconds(600));
  EXPECT_EQ(least(milliseconds(100), seconds(5)), milliseconds(1500));
  EXPECT_EQ(least(milliseconds(50), milliseconds(500)), milliseconds(300));
  EXPECT_EQ(least(milliseconds(10), milliseconds(100)), milliseconds(100));
}

uint64_t HighestTerm(VirtualCluster& cluster) {
  uint64_t term = 0;
  for (uint64_t id = 1; id <= cluster.size(); ++id) term = std::max(term, cluster.node(id).CurrentHeader().raft_term);
  return term;
}

// The time from the last message of the leader to the next acknowledged write.
Duration PauseAfterPowerLoss(VirtualCluster& cluster) {
  const uint64_t leader = cluster.AwaitLeader(), follower = cluster.AnyFollower();
  cluster.RunFor(seconds(12));
  EXPECT_TRUE(cluster.Put(follower, "before", "").ok());
  cluster.Pause(leader, minutes(1));
  const MonotonicTime lost = cluster.now();
  EXPECT_TRUE(cluster.Put(follower, "after", "").ok());
  return cluster.now() - lost;
}

TEST(SilentLeader, IsReplacedInAThirdOfTheElectionTimeout) {
  std::vector<Duration> pauses;
  for (uint64_t seed = 1; seed <= 21; ++seed) {
    VirtualCluster cluster(3, nullptr, seed);
    cluster.AwaitLeader();
    cluster.RunFor(milliseconds(7 * seed));
    pauses.push_back(PauseAfterPowerLoss(cluster));
  }
  std::ranges::sort(pauses);
  EXPECT_GE(pauses[0], milliseconds(299));
  EXPECT_LE(pauses[10], milliseconds(400));
  EXPECT_LE(pauses[19], milliseconds(420));
}

TEST(SilentLeader, IsNotSuspectedWithoutPreVotes) {
  VirtualCluster cluster(3, [](NodeOptions& options) { options.raft.pre_vote = false; });
  EXPECT_GE(PauseAfterPowerLoss(cluster), milliseconds(900));
}

TEST(SilentLeader, LeadersThatStallOftenCostOneElection) {
  VirtualCluster cluster(3);
  cluster.AwaitLeader();
  cluster.RunFor(seconds(12));
  const uint64_t term = HighestTerm(cluster);
  for (int stall = 0; stall < 20; ++stall) {
    cluster.Pause(cluster.AwaitLeader(), milliseconds(550));
    cluster.RunFor(seconds(15));
  }
  EXPECT_EQ(HighestTerm(cluster), term + 1);
}

TEST(SilentLeader, MembersThatSleepSuspectNobodyAndLearnNoGap) {
  VirtualCluster cluster(3);
  const uint64_t leader = cluster.AwaitLeader();
  cluster.RunFor(seconds(12));
  for (int sleep = 0; sleep < 20; ++sleep) {
    for (const uint64_t id : {1, 2, 3}) cluster.Pause(id, milliseconds(id == leader ? 820 : 800));
    cluster.RunFor(milliseconds(2013));
  }
  ASSERT_EQ(cluster.leader(), leader);
  EXPECT_LT(PauseAfterPowerLoss(cluster), milliseconds(800));
}

TEST(SilentLeader, OneFollowerThatHearsNothingDeposesNobody) {
  VirtualCluster cluster(3);
  const uint64_t leader = cluster.AwaitLeader(), term = HighestTerm(cluster);
  cluster.RunFor(seconds(12));
  cluster.network().Cut(leader, cluster.AnyFollower());
  cluster.RunFor(seconds(5));
  EXPECT_EQ(HighestTerm(cluster), term);
}

TEST(SilentLeader, JitterAndLossCauseNoElection) {
  VirtualCluster cluster(3);
  cluster.AwaitLeader();
  const uint64_t term = HighestTerm(cluster);
  cluster.network().SetWeather({.loss_one_in = 100, .delay_max = milliseconds(100)});
  cluster.RunFor(minutes(20));
  EXPECT_EQ(HighestTerm(cluster), term);
}

}  // namespace
}  // namespace regent::server
