// The leader ends NOSPACE and chooses the quota.
#include "server/healing/repair/space_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

constexpr int64_t kGibibyte = int64_t{1} << 30;

MemberSpace SpaciousVoter(int64_t capacity_bytes = 0) {
  return {.votes = true,
          .responds = true,
          .has_space = true,
          .quota_bytes = 1000,
          .capacity_bytes = static_cast<uint64_t>(capacity_bytes)};
}

TEST(SpaceKeeperRules, AnAlarmEndsBelowNineTenthsOfTheSmallestQuotaIfAMajorityHasSpace) {
  std::vector<MemberSpace> members(3, SpaciousVoter());
  EXPECT_TRUE(MayEndAlarm(members, 899));
  EXPECT_FALSE(MayEndAlarm(members, 900));
  members.push_back({.responds = true, .has_space = true, .quota_bytes = 500});
  EXPECT_FALSE(MayEndAlarm(members, 450)) << "the standby would raise it again";
  members.back().responds = false;
  members[0].has_space = false;
  EXPECT_TRUE(MayEndAlarm(members, 450));
  members[1].responds = false;
  EXPECT_FALSE(MayEndAlarm(members, 450));
}

TEST(SpaceKeeperRules, TheQuotaFollowsTheSmallestVoterUpwards) {
  std::vector<MemberSpace> members = {SpaciousVoter(90 * kGibibyte), SpaciousVoter(30 * kGibibyte), {.responds = true}};
  EXPECT_EQ(ChooseQuota(members, 0), 10 * kGibibyte);
  EXPECT_EQ(ChooseQuota(members, 9 * kGibibyte), std::nullopt) << "no clear gain";
  EXPECT_EQ(ChooseQuota(members, 20 * kGibibyte), std::nullopt);
  members[1].responds = false;
  EXPECT_EQ(ChooseQuota(members, 0), std::nullopt) << "its disk is unknown";
  EXPECT_EQ(ChooseQuota({SpaciousVoter(3 * kGibibyte)}, 0), std::nullopt) << "never below etcd's";
}

TEST(SpaceKeeperRules, OnlyTheQuotasOfReadyMembersCostHistory) {
  const std::vector<MemberSpace> members = {
      {.is_ready = true, .quota_bytes = 700}, {.is_ready = true, .quota_bytes = -1}, {.quota_bytes = 100}};
  EXPECT_EQ(SmallestQuota(members, 1000), 700);
  EXPECT_EQ(SmallestQuota(members, 500), 500);
  EXPECT_EQ(SmallestQuota(members, -1), 700);
  EXPECT_EQ(SmallestQuota({}, -1), 0);
}

// Returns whether the alarm ends by itself. `automatic`: for each time that it is raised.
bool AlarmEnds(bool healing, std::initializer_list<bool> automatic) {
  VirtualCluster cluster(3, [healing](NodeOptions& options) { options.self_healing = healing; });
  const uint64_t leader = cluster.AwaitLeader();
  cluster.RunFor(std::chrono::seconds(5));
  for (const bool by_member : automatic) {
    const api::AlarmRequest raise{.action = api::AlarmAction::kActivate,
                                  .member_id = leader,
                                  .alarm = api::AlarmType::kNoSpace,
                                  .automatic = by_member};
    EXPECT_TRUE(cluster.Propose(leader, raise).ok());
  }
  EXPECT_FALSE(cluster.Put(leader, "key", "value").ok());
  cluster.RunFor(std::chrono::seconds(20));
  return cluster.Put(leader, "key", "value").ok();
}

TEST(SpaceKeeper, OnlyTheAlarmOfAMemberEndsAndOnlyWithHealing) {
  EXPECT_TRUE(AlarmEnds(true, {true}));
  EXPECT_FALSE(AlarmEnds(false, {true}));
  EXPECT_FALSE(AlarmEnds(true, {false}));
  EXPECT_FALSE(AlarmEnds(true, {true, false}));
  EXPECT_FALSE(AlarmEnds(true, {false, true}));
}

}  // namespace
}  // namespace regent::server
