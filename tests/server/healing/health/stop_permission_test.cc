// Voters that are asked to stop at the same time: the cluster keeps its quorum. E is one second.
#include "server/healing/health/stop_permission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class StopPermissionTest : public ::testing::Test {
 protected:
  void Start(size_t size, bool healing = true) {
    cluster_.emplace(size, [](NodeOptions& options) { options.incarnation = 100 + options.member_id; });
    cluster_->AwaitLeader();
    cluster_->RunFor(seconds(1));  // the command format rises
    if (healing) Set("healing", "on");
    cluster_->RunFor(seconds(20));  // with four members, one becomes a standby
  }
  void Set(const std::string& name, const std::string& value) {
    std::optional<absl::Status> answer;
    cluster_->node(cluster_->leader()).control().ChangeSetting({.name = name, .value = value}, [&](const auto& status) {
      answer = status;
    });
    ASSERT_TRUE(cluster_->RunUntil([&answer] { return answer.has_value(); }));
    ASSERT_TRUE(answer->ok()) << *answer;
  }
  std::vector<uint64_t> Followers() {
    std::optional<ClusterStatus> status;
    cluster_->node(cluster_->leader()).control().ReadStatus([&](ClusterStatus read) { status = std::move(read); });
    EXPECT_TRUE(cluster_->RunUntil([&status] { return status.has_value(); }));
    std::vector<uint64_t> followers;
    for (const MemberStatus& member : status->members) {
      if (member.role == MemberRole::kVoter && member.id != status->leader) followers.push_back(member.id);
    }
    return followers;
  }
  // Like a server that receives SIGTERM: asks for permission, stops, and ends.
  void Terminate(uint64_t id) {
    const MonotonicTime asked = cluster_->now();
    cluster_->node(id).AwaitPermission([this, id, asked] {
      waited_[id] = cluster_->now() - asked;
      cluster_->node(id).Stop([this, id] { stopped_.push_back(id); });
    });
  }
  // Ends the members that have stopped. Returns how many have ended so far.
  size_t EndStopped() {
    for (; ended_ < stopped_.size(); ++ended_) cluster_->Crash(stopped_[ended_]);
    return ended_;
  }
  // Writes through `writer` until the members have ended. Returns the longest time between two acknowledged writes.
  Duration WriteUntilEnded(uint64_t writer, size_t count) {
    Duration longest{0};
    MonotonicTime last = cluster_->now();
    const MonotonicTime give_up = last + seconds(30);
    while (ended_ < count && cluster_->now() < give_up) {
      EndStopped();
      if (cluster_->Put(writer, "key", "value").ok()) {
        longest = std::max(longest, cluster_->now() - last);
        last = cluster_->now();
      }
      cluster_->RunFor(milliseconds(10));
    }
    EXPECT_EQ(ended_, count);
    return longest;
  }

  std::optional<VirtualCluster> cluster_;
  std::map<uint64_t, Duration> waited_;
  std::vector<uint64_t> stopped_;
  size_t ended_ = 0;
};

TEST_F(StopPermissionTest, OfTwoVotersOneWaitsUntilAStandbyHasReplacedTheOther) {
  for (const bool with_leader : {false, true}) {
    Start(4);
    std::vector<uint64_t> ends = Followers();
    ASSERT_EQ(ends.size(), 2u);
    uint64_t writer = ends[1];
    if (with_leader) {
      ends[1] = cluster_->leader();
    } else {
      writer = cluster_->leader();
    }
    for (const uint64_t id : ends) Terminate(id);
    EXPECT_LE(WriteUntilEnded(writer, 2), seconds(1)) << "with the leader: " << with_leader;
    const auto [shorter, longer] = std::minmax(waited_[ends[0]], waited_[ends[1]]);
    EXPECT_LE(shorter, milliseconds(100));
    EXPECT_GE(longer, seconds(5));
    EXPECT_LE(longer, seconds(14));
    EXPECT_TRUE(cluster_->Put(writer, "key", "value").ok());
    waited_.clear(), stopped_.clear(), ended_ = 0;
  }
}

TEST_F(StopPermissionTest, WithoutAStandbyTheSecondVoterStopsAfterFifteenTimeouts) {
  Start(3);
  const std::vector<uint64_t> ends = Followers();
  for (const uint64_t id : ends) Terminate(id);
  ASSERT_TRUE(cluster_->RunUntil([this] { return stopped_.size() == 1; }, seconds(1)));
  cluster_->Crash(stopped_[0]);
  cluster_->RunFor(seconds(13));
  EXPECT_EQ(waited_.size(), 1u);
  cluster_->RunFor(milliseconds(2100));  // the member looks at its clock at every heartbeat interval
  EXPECT_EQ(waited_.size(), 2u);
}

TEST_F(StopPermissionTest, AVoterThatHasJustFailedDoesNotCount) {
  for (const bool leader_fails : {false, true}) {
    for (const bool leader_stops : {false, true}) {
      if (leader_fails && leader_stops) continue;
      Start(4);
      const std::vector<uint64_t> followers = Followers();
      const uint64_t stops = leader_stops ? cluster_->leader() : followers[1];
      cluster_->Crash(leader_fails ? cluster_->leader() : followers[0]);
      Terminate(stops);
      ASSERT_TRUE(cluster_->RunUntil([this] { return waited_.size() == 1; }, seconds(14)));
      EXPECT_GE(waited_[stops], seconds(7)) << "no standby has the vote yet";
      cluster_->RunFor(seconds(2));
      waited_.clear(), stopped_.clear(), ended_ = 0;
    }
  }
}

TEST_F(StopPermissionTest, TheSecondVoterStopsWhenTheFirstOneHasReturned) {
  Start(3);
  const std::vector<uint64_t> ends = Followers();
  for (const uint64_t id : ends) Terminate(id);
  ASSERT_TRUE(cluster_->RunUntil([this] { return stopped_.size() == 1; }, seconds(1)));
  const uint64_t first = stopped_[0];
  cluster_->Crash(first);
  cluster_->RunFor(seconds(1));
  cluster_->Restart(first);
  EXPECT_TRUE(cluster_->RunUntil([this] { return waited_.size() == 2; }, seconds(4)));
}

// With four members, one is a standby. A member counts as gone after 7 s, and a leader that stops looks for a successor
// for up to another second.
TEST_F(StopPermissionTest, IfAllMembersStopTogetherNoneWaitsForFifteenTimeouts) {
  for (const size_t size : {3, 4}) {
    Start(size);
    for (uint64_t id = 1; id <= size; ++id) Terminate(id);
    EXPECT_TRUE(cluster_->RunUntil([this, size] { return EndStopped() == size; }, seconds(12))) << size;
    waited_.clear(), stopped_.clear(), ended_ = 0;
  }
}

// Some tools restart the service on all machines at the same time. With much data, a restart takes several seconds.
TEST_F(StopPermissionTest, IfAllMembersRestartTogetherTheyDoItOneAfterTheOther) {
  for (const milliseconds down : {milliseconds(500), milliseconds(4500)}) {
    Start(3);
    for (uint64_t id = 1; id <= 3; ++id) Terminate(id);
    for (size_t restarted = 1; restarted <= 3; ++restarted) {
      ASSERT_TRUE(cluster_->RunUntil([this, restarted] { return EndStopped() == restarted; }, seconds(10)))
          << restarted;
      cluster_->RunFor(down);
      ASSERT_EQ(stopped_.size(), restarted) << "two members are down at the same time";
      cluster_->Restart(stopped_.back());
    }
    waited_.clear(), stopped_.clear(), ended_ = 0;
  }
}

TEST_F(StopPermissionTest, NobodyWaitsWithHealingOffWithoutAQuorumOrAlone) {
  Start(3, /*healing=*/false);
  for (const uint64_t id : Followers()) Terminate(id);
  cluster_->RunFor(milliseconds(10));
  EXPECT_EQ(waited_.size(), 2u);
  waited_.clear();

  Start(3);
  const std::vector<uint64_t> lost = Followers();
  const uint64_t last = cluster_->leader();
  for (const uint64_t id : lost) cluster_->Crash(id);
  cluster_->RunFor(seconds(5));
  Terminate(last);
  cluster_->RunFor(milliseconds(10));
  EXPECT_EQ(waited_.size(), 1u);
  waited_.clear();

  Start(1);
  Terminate(1);
  cluster_->RunFor(milliseconds(10));
  EXPECT_EQ(waited_.size(), 1u);
}

}  // namespace
}  // namespace regent::server
