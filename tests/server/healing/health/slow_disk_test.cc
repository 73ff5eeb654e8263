// A member whose disk is much slower than the others' says so, and does not lead.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <vector>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class SlowDiskTest : public ::testing::Test {
 protected:
  SlowDiskTest() {
    leader_ = cluster_.AwaitLeader();
    follower_ = cluster_.AnyFollower();
    cluster_.RunFor(seconds(12));
  }

  // Nobody waits for the answer.
  void Write() {
    cluster_.node(follower_).Propose(api::PutRequest{.key = "key", .value = ""}, MonotonicTime::max(),
                                     [](const auto&) {});
  }
  // One write after the other, which takes `sync` on the disks of `slow`.
  void WriteSlowly(const std::set<uint64_t>& slow, Duration sync, Duration time) {
    for (const MonotonicTime end = cluster_.now() + time; cluster_.now() < end;) {
      for (const uint64_t id : slow) cluster_.StallDisk(id, sync);
      Write();
      cluster_.RunFor(sync + milliseconds(5));
    }
  }

  std::map<uint64_t, std::vector<bool>> told_;
  VirtualCluster cluster_{3, [this](NodeOptions& options) {
                            options.on_slow_disk = [this, id = options.member_id](bool is_slow) {
                              told_[id].push_back(is_slow);
                            };
                          }};
  uint64_t leader_ = 0, follower_ = 0;
};

TEST_F(SlowDiskTest, ASlowLeaderOfThreeHandsOverAndSaysWhenItHasRecovered) {
  WriteSlowly({leader_}, milliseconds(200), seconds(5));
  EXPECT_NE(cluster_.leader(), leader_);
  EXPECT_EQ(cluster_.metrics(leader_).regent_slow_disk.value(), 1);
  WriteSlowly({leader_}, milliseconds(200), seconds(60));
  WriteSlowly({}, milliseconds(200), seconds(25));
  EXPECT_THAT(told_, ElementsAre(Pair(leader_, ElementsAre(true))));
  WriteSlowly({}, milliseconds(200), seconds(10));
  EXPECT_THAT(told_, ElementsAre(Pair(leader_, ElementsAre(true, false))));
}

TEST_F(SlowDiskTest, AHungLeaderHandsOverBeforeItWouldStepDown) {
  cluster_.StallDisk(leader_, seconds(8));
  Write();
  cluster_.RunFor(milliseconds(1300));
  EXPECT_NE(cluster_.leader(), leader_);
  EXPECT_NE(cluster_.leader(), 0U);
  EXPECT_THAT(told_, ElementsAre(Pair(leader_, ElementsAre(true))));
}

TEST_F(SlowDiskTest, ALeaderWhoseEverySecondSyncIsSlowHandsOver) {
  for (int round = 0; round < 8; ++round) {
    WriteSlowly({leader_}, milliseconds(800), milliseconds(1));
    WriteSlowly({}, milliseconds(5), milliseconds(1));
  }
  EXPECT_NE(cluster_.leader(), leader_);
  EXPECT_THAT(told_, ElementsAre(Pair(leader_, ElementsAre(true))));
}

TEST_F(SlowDiskTest, ALeaderWhoseApplyHangsHandsOverAndItsWritesTimeOut) {
  cluster_.StallApply(leader_, seconds(15));
  const MonotonicTime begun = cluster_.now();
  EXPECT_EQ(cluster_.Put(leader_, "key", "").code(), absl::StatusCode::kUnavailable);
  EXPECT_LT(cluster_.now() - begun, seconds(8));
  EXPECT_NE(cluster_.leader(), leader_);
  EXPECT_FALSE(cluster_.node(leader_).CheckProgress().ok());
  EXPECT_TRUE(cluster_.node(follower_).CheckProgress().ok());
}

TEST_F(SlowDiskTest, AFollowerWhoseEverySyncHangsStaysSlow) {
  WriteSlowly({follower_}, seconds(8), seconds(120));
  EXPECT_EQ(cluster_.leader(), leader_);
  EXPECT_THAT(told_, ElementsAre(Pair(follower_, ElementsAre(true))));
}

TEST_F(SlowDiskTest, DisksThatTurnSlowTogetherChangeNothing) {
  WriteSlowly({}, milliseconds(5), seconds(5));
  WriteSlowly({1, 2, 3}, milliseconds(200), seconds(30));
  WriteSlowly({1, 2, 3}, milliseconds(1500), seconds(30));
  EXPECT_EQ(cluster_.leader(), leader_);
  EXPECT_THAT(told_, IsEmpty());
}

TEST_F(SlowDiskTest, ADiskThatEveryQuorumNeedsIsNotAvoided) {
  cluster_.Crash(6 - leader_ - follower_);
  cluster_.RunFor(seconds(4));
  WriteSlowly({leader_}, milliseconds(200), seconds(30));
  EXPECT_EQ(cluster_.leader(), leader_);
  EXPECT_THAT(told_, IsEmpty());
}

TEST_F(SlowDiskTest, ShortStallsChangeNothing) {
  for (int round = 0; round < 10; ++round) {
    WriteSlowly({leader_}, milliseconds(700), seconds(2));
    WriteSlowly({}, milliseconds(100), seconds(1));
  }
  EXPECT_THAT(told_, IsEmpty());
}

TEST_F(SlowDiskTest, WhileClientsAreAheadASerializableReadWaitsForTheDisk) {
  const auto finds = [this](const std::string& key) {
    cluster_.StallDisk(follower_, milliseconds(500));
    EXPECT_TRUE(cluster_.Put(leader_, key, "").ok());
    const auto read = cluster_.Await<api::RangeResult>([&](api::Done<api::RangeResult> done) {
      cluster_.node(follower_).Range({.key = key, .range_end = "", .serializable = true}, MonotonicTime::max(),
                                     std::move(done));
    });
    return read.ok() && read->count == 1;
  };
  cluster_.node(follower_).SetClientsAhead(true);
  EXPECT_TRUE(finds("first"));
  cluster_.node(follower_).SetClientsAhead(false);
  EXPECT_FALSE(finds("second"));
}

TEST(SlowVoter, DoesNotGetTheLeadership) {
  for (uint64_t offset = 0; offset < 4; ++offset) {
    VirtualCluster cluster(5);
    const uint64_t leader = cluster.AwaitLeader(), slow = (leader + offset) % 5 + 1;
    for (int write = 0; write < 20; ++write) {
      cluster.StallDisk(slow, milliseconds(200));
      ASSERT_TRUE(cluster.Put(slow, "key", "").ok());
    }
    cluster.RunFor(milliseconds(20));
    cluster.node(leader).Stop([] {});
    cluster.RunFor(milliseconds(500));
    EXPECT_THAT(cluster.LeaderSeenBy(slow), ::testing::Not(::testing::AnyOf(0U, leader, slow)));
  }
}

TEST_F(SlowDiskTest, CallsThatRequireALeaderAreRefusedOnlyAfterAnElectionTimeoutWithoutOne) {
  cluster_.Crash(6 - leader_ - follower_);
  cluster_.Crash(leader_);
  ASSERT_TRUE(cluster_.RunUntil([this] { return !cluster_.node(follower_).HasLeader(); }));
  cluster_.RunFor(milliseconds(800));
  EXPECT_TRUE(cluster_.node(follower_).ExpectsLeader());
  cluster_.RunFor(milliseconds(400));
  EXPECT_FALSE(cluster_.node(follower_).ExpectsLeader());
}

}  // namespace
}  // namespace regent::server
