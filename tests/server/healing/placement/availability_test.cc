#include "server/healing/placement/availability.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/healing/placement/views.h"

namespace regent::server {
namespace {

using testing::ElementsAre;
using testing::Pair;

Permission MayChoose(const VotersView& view) { return MayChange(view, Choose(view)); }

TEST(Availability, CountsAbleVotersAndNotConfiguredOnes) {
  EXPECT_EQ(FailureTolerance(MakeView({"voter"})), 0);
  EXPECT_EQ(FailureTolerance(MakeView({"voter", "voter"})), 0);
  EXPECT_EQ(FailureTolerance(MakeView({"voter", "voter", "voter"})), 1);
  EXPECT_EQ(FailureTolerance(MakeView({"voter", "voter silent", "voter", "standby"})), 0);
  EXPECT_EQ(FailureTolerance(MakeView({"voter", "voter silent", "voter lost", "standby"})), -1);
  EXPECT_EQ(FailureTolerance(MakeView({"voter", "voter", "voter", "voter", "voter"})), 2);
  EXPECT_TRUE(HasQuorum(MakeView({"voter", "voter", "voter lost"})));
  EXPECT_FALSE(HasQuorum(MakeView({"voter", "voter lost"})));
  EXPECT_FALSE(HasQuorum(MakeView({})));
}

TEST(Availability, AMemberIsStoppableIfTheQuorumRemains) {
  const VotersView healthy = MakeView({"voter", "voter", "voter", "standby"});
  EXPECT_TRUE(IsStoppable(healthy, {1}));
  EXPECT_TRUE(IsStoppable(healthy, {4}));
  const VotersView failed = MakeView({"voter", "voter", "voter lost", "standby"});
  EXPECT_FALSE(IsStoppable(failed, {1}));
  EXPECT_TRUE(IsStoppable(failed, {3}));
  EXPECT_TRUE(IsStoppable(failed, {4}));
  EXPECT_FALSE(IsStoppable(MakeView({"voter", "voter lost", "standby"}), {3}));  // there is no quorum that could remain
}

TEST(Availability, AZoneIsSurvivableIfTheOthersHaveTheQuorum) {
  EXPECT_THAT(FindSurvivableZones(MakeView({"voter zone=a", "voter zone=b", "voter zone=c", "standby zone=d"})),
              ElementsAre(Pair("a", true), Pair("b", true), Pair("c", true), Pair("d", true)));
  EXPECT_THAT(FindSurvivableZones(MakeView({"voter zone=a", "voter zone=a", "voter zone=b"})),
              ElementsAre(Pair("a", false), Pair("b", true)));
  EXPECT_THAT(FindSurvivableZones(MakeView({"voter zone=a", "voter zone=b lost", "voter"})),
              ElementsAre(Pair("a", false), Pair("b", true)));
}

TEST(MayChange, AReplacementRaisesTheFailureTolerance) {
  const Permission permission = MayChoose(MakeView({"voter", "voter lost", "voter", "standby"}));
  EXPECT_TRUE(permission.granted());
  EXPECT_TRUE(permission.raises_tolerance);
}

TEST(MayChange, AnOptimisationWaitsUntilAllVotersAreAble) {
  const Permission now = MayChoose(MakeView({"voter drained", "voter", "voter", "standby"}));
  EXPECT_TRUE(now.granted());
  EXPECT_FALSE(now.raises_tolerance);
  // The silent voter may still return, so nothing replaces it yet.
  const Permission later = MayChoose(MakeView({"voter drained", "voter silent", "voter", "standby"}));
  EXPECT_EQ(later.blocked_by, Block::kFailure);
  EXPECT_NE(Text(later.blocked_by), "");
}

TEST(MayChange, BothMajoritiesMustBeAble) {
  const Choice choice{.voters = {{1}, {4}, {5}}};
  EXPECT_EQ(MayChange(MakeView({"voter", "voter lost", "voter lost", "standby", "standby"}), choice).blocked_by,
            Block::kNoQuorum);
  EXPECT_EQ(MayChange(MakeView({"voter", "voter", "voter", "standby lost", "standby lost"}), choice).blocked_by,
            Block::kNoNewQuorum);
  EXPECT_TRUE(MayChange(MakeView({"voter", "voter", "voter", "standby", "standby"}), choice).granted());
}

TEST(Availability, TwoFollowersMustHearEachOther) {
  VotersView view = MakeView({"voter leader", "voter", "voter", "standby"});
  view.members[1].silent = {{4}};
  EXPECT_FALSE(FindMissingLink(view).has_value());
  view.members[1].silent = {{3}};
  EXPECT_EQ(FindMissingLink(view), std::pair(raft::NodeId{2}, raft::NodeId{3}));
  view = MakeView({"voter leader", "voter", "voter", "voter", "voter"}, 5);
  view.members[1].silent = {{3}};
  EXPECT_FALSE(FindMissingLink(view).has_value()) << "another voter reaches a majority";
}

TEST(Availability, TheOnlyVoterThatReachesTheOthersMustStay) {
  VotersView view = MakeView({"voter leader zone=a", "voter zone=b", "voter zone=c", "standby"});
  view.members[1].silent = {{3}};
  EXPECT_FALSE(IsStoppable(view, {1}));
  EXPECT_TRUE(IsStoppable(view, {2}));
  EXPECT_TRUE(IsStoppable(view, {4}));
  EXPECT_EQ(FindSurvivableZones(view), (std::map<std::string, bool>{{"a", false}, {"b", true}, {"c", true}}));
  const Choice without_leader{.voters = {{2}, {3}, {4}}};
  EXPECT_TRUE(MayChange(view, without_leader).granted());
  view.members[3].silent = {{2}, {3}};
  EXPECT_EQ(MayChange(view, without_leader).blocked_by, Block::kNoNewQuorum);
}

}  // namespace
}  // namespace regent::server
