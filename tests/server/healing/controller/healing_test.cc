// A cluster of whole members that heals itself: the controller, the reports and the log work together.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "api/contract/errors.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class HealingTest : public ::testing::Test {
 protected:
  void Begin(size_t size, bool healing = true) {
    cluster_.emplace(size, [](NodeOptions& options) { options.incarnation = 100 + options.member_id; });
    cluster_->AwaitLeader();
    cluster_->RunFor(seconds(1));  // the command format rises
    if (!healing) return;
    EXPECT_TRUE(Set("healing", "on").ok());
  }
  ClusterStatus Status(uint64_t id) {
    std::optional<ClusterStatus> status;
    cluster_->node(id).control().ReadStatus([&status](ClusterStatus read) { status = std::move(read); });
    EXPECT_TRUE(cluster_->RunUntil([&status] { return status.has_value(); }));
    return *std::move(status);
  }
  absl::Status Set(const std::string& name, const std::string& value, uint64_t through = 0) {
    std::optional<absl::Status> answer;
    cluster_->node(through == 0 ? cluster_->leader() : through)
        .control()
        .ChangeSetting({.name = name, .value = value}, [&answer](const absl::Status& status) { answer = status; });
    EXPECT_TRUE(cluster_->RunUntil([&answer] { return answer.has_value(); }));
    return *answer;
  }
  static std::vector<uint64_t> VotersOf(const ClusterStatus& status) {
    std::vector<uint64_t> voters;
    for (const MemberStatus& member : status.members) {
      if (member.role == MemberRole::kVoter) voters.push_back(member.id);
    }
    return voters;
  }
  std::vector<uint64_t> Voters() { return VotersOf(Status(cluster_->leader())); }
  uint64_t Standby() {
    for (const MemberStatus& member : Status(cluster_->AwaitLeader()).members) {
      if (member.role == MemberRole::kStandby) return member.id;
    }
    return 0;
  }
  uint64_t VotingFollower() {
    for (const uint64_t id : Voters()) {
      if (id != cluster_->leader()) return id;
    }
    return 0;
  }

  std::optional<VirtualCluster> cluster_;
};

TEST_F(HealingTest, AStandbyReplacesALostVoterWithinTwelveSeconds) {
  Begin(4);
  ASSERT_TRUE(cluster_->RunUntil([this] { return Voters().size() == 3; })) << "the fourth voter is a standby now";
  cluster_->RunFor(seconds(15));
  const uint64_t standby = Standby(), lost = VotingFollower();
  cluster_->Crash(lost);
  cluster_->RunFor(seconds(9));
  EXPECT_EQ(Standby(), standby) << "a short absence changes nothing";
  cluster_->RunFor(seconds(3));
  const std::vector<uint64_t> voters = Voters();
  EXPECT_THAT(voters, SizeIs(3));
  EXPECT_TRUE(std::count(voters.begin(), voters.end(), standby));
  EXPECT_FALSE(std::count(voters.begin(), voters.end(), lost));
  const ClusterStatus status = Status(standby);
  EXPECT_EQ(status.failure_tolerance, 1u);
  ASSERT_FALSE(status.changes.empty());
  EXPECT_EQ(status.changes[0].why, "m" + std::to_string(standby) + " replaces m" + std::to_string(lost) + " (lost)");

  cluster_->Restart(lost);
  cluster_->RunFor(minutes(2));
  EXPECT_EQ(Standby(), lost) << "a member that returns stays a standby";
}

TEST_F(HealingTest, ADefaultNeverOverwritesWhatAnOperatorSetsAtTheSameTime) {
  int accepted = 0;
  for (milliseconds delay{0}; delay < milliseconds(400); delay += milliseconds(20)) {
    cluster_.emplace(1, [](NodeOptions& options) {
      options.self_healing = true;
      options.standbys_at_start = "3";
    });
    cluster_->AwaitLeader();
    cluster_->RunFor(delay);
    cluster_->StallDisk(1, milliseconds(300));
    if (!Set("standbys", "0").ok()) continue;  // the command format has not risen yet
    ++accepted;
    cluster_->RunFor(seconds(5));
    EXPECT_EQ(Status(1).standbys_max, 0u) << "after " << delay.count() << " ms";
    EXPECT_TRUE(Status(1).healing);
  }
  EXPECT_GT(accepted, 0);
}

TEST_F(HealingTest, TheLeaderIsReplacedToo) {
  Begin(4);
  cluster_->RunFor(seconds(20));
  const uint64_t lost = cluster_->leader();
  cluster_->Crash(lost);
  cluster_->AwaitLeader();
  EXPECT_TRUE(cluster_->RunUntil([&] { return Standby() == lost; }, seconds(13)));
}

TEST_F(HealingTest, WithHealingOffNothingMovesAndTheStatusSaysWhatWouldHappen) {
  Begin(4, /*healing=*/false);
  cluster_->RunFor(seconds(20));
  cluster_->Crash(cluster_->AnyFollower());
  cluster_->RunFor(seconds(30));
  const ClusterStatus status = Status(cluster_->leader());
  EXPECT_THAT(VotersOf(status), SizeIs(4));
  EXPECT_THAT(status.next_voters, SizeIs(3));
  EXPECT_EQ(status.next_blocked_by, "healing is off");
  EXPECT_EQ(status.failure_tolerance, 0u) << "three of four voters are left";
}

TEST_F(HealingTest, ADrainedLeaderLosesItsVoteAndItsLeadership) {
  Begin(4);
  cluster_->RunFor(seconds(20));
  const uint64_t drained = cluster_->leader();
  ASSERT_TRUE(Set("drained/" + std::to_string(drained), "on", cluster_->AnyFollower()).ok());
  const auto has_moved = [&] { return cluster_->leader() != 0 && cluster_->leader() != drained; };
  EXPECT_TRUE(cluster_->RunUntil([&] { return has_moved() && Standby() == drained; }, seconds(5)));
  EXPECT_TRUE(cluster_->Put(cluster_->leader(), "key", "value").ok());
}

TEST_F(HealingTest, AMemberWhoseDataDiffersLosesItsVoteWhileTheAlarmStopsWrites) {
  Begin(4);
  cluster_->RunFor(seconds(20));
  const uint64_t different = VotingFollower();
  const api::AlarmRequest raise{
      .action = api::AlarmAction::kActivate, .member_id = different, .alarm = api::AlarmType::kCorrupt};
  ASSERT_TRUE(cluster_->Propose(cluster_->leader(), raise).ok());
  EXPECT_EQ(cluster_->Put(cluster_->leader(), "key", "value"), api::ErrCorrupt());
  EXPECT_TRUE(cluster_->RunUntil([&] { return Standby() == different; }, seconds(5)));
  EXPECT_THAT(Voters(), SizeIs(3));
  const ClusterStatus status = Status(cluster_->leader());
  const auto member = std::find_if(status.members.begin(), status.members.end(),
                                   [different](const MemberStatus& one) { return one.id == different; });
  EXPECT_FALSE(member->drained) << "regent undrain could not change that";
  EXPECT_THAT(member->why_not, HasSubstr("its data differs"));
  EXPECT_THAT(status.changes.at(0).why, HasSubstr("(different data)"));
}

TEST_F(HealingTest, TheNumberOfVotersFollowsItsSetting) {
  Begin(5);
  cluster_->RunFor(seconds(20));
  EXPECT_THAT(Voters(), SizeIs(3));
  ASSERT_TRUE(Set("voters", "5").ok());
  cluster_->RunFor(seconds(3));
  EXPECT_THAT(Voters(), SizeIs(5));
  EXPECT_THAT(std::string(Set("voters", "4").message()), HasSubstr("1, 3, 5 or 7"));
}

TEST_F(HealingTest, AMemberThatIsPausedLosesNobodyWhenItWakesUp) {
  Begin(4);
  cluster_->RunFor(seconds(20));
  const std::vector<uint64_t> voters = Voters();
  const uint64_t leader = cluster_->leader();
  cluster_->Pause(leader, seconds(30));
  cluster_->RunFor(seconds(30) + milliseconds(200));
  for (const MemberStatus& member : Status(leader).members) EXPECT_FALSE(member.lost) << member.name;
}

TEST_F(HealingTest, AMemberThatWasAddedButNeverStartsIsRemovedAfterTenMinutes) {
  Begin(3);
  cluster_->RunFor(seconds(20));
  const auto add = [this](const std::string& url) {
    return cluster_->Propose(cluster_->leader(), api::MemberAddRequest{.peer_urls = {url}, .is_learner = true})
        .status();
  };
  ASSERT_TRUE(add("http://10.0.0.8:2380").ok());
  ASSERT_TRUE(add("http://10.0.0.9:2380").ok()) << "--max-learners does not apply with healing on";
  cluster_->RunFor(minutes(9));
  const ClusterStatus status = Status(cluster_->leader());
  ASSERT_THAT(status.members, SizeIs(5));
  EXPECT_EQ(status.members[0].state, MemberState::kNotStarted);
  EXPECT_EQ(status.members[0].why_not, "it has never started");
  cluster_->RunFor(minutes(2));
  EXPECT_THAT(Status(cluster_->leader()).members, SizeIs(3));
}

TEST_F(HealingTest, ATooLargeClusterRefusesMembers) {
  Begin(3);
  cluster_->RunFor(seconds(10));
  absl::Status status;
  size_t added = 0;
  for (; status.ok() && added < 20; ++added) {
    const std::string url = "http://10.0.1." + std::to_string(added) + ":2380";
    status =
        cluster_->Propose(cluster_->leader(), api::MemberAddRequest{.peer_urls = {url}, .is_learner = true}).status();
  }
  EXPECT_EQ(status, api::ErrTooManyLearners());
  EXPECT_EQ(added, 13u);
}

TEST_F(HealingTest, ASingleMemberIsNeitherHighlyAvailableNorSilent) {
  Begin(1);
  const ClusterStatus status = Status(1);
  EXPECT_TRUE(status.quorum);
  EXPECT_EQ(status.failure_tolerance, 0u);
  EXPECT_THAT(status.next_voters, IsEmpty());
  EXPECT_THAT(VotersOf(status), ElementsAre(1));
  EXPECT_FALSE(status.members[0].stoppable);
}

}  // namespace
}  // namespace regent::server
