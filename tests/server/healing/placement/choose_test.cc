#include "server/healing/placement/choose.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/healing/placement/views.h"

namespace regent::server {
namespace {

using testing::ElementsAre;

std::vector<uint64_t> Chosen(const VotersView& view) { return Numbers(Choose(view).voters); }

std::string Sentence(const VotersView& view) {
  return Describe(view, Choose(view), [](raft::NodeId id) { return "n" + std::to_string(id.value); });
}

// ---- the rows of the order, each with a view in which only that row decides ----

TEST(Choose, ReplacesALostVoter) {
  const VotersView view = MakeView({"voter leader", "voter lost", "voter", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 4));
  EXPECT_EQ(Choose(view).why, Why::kLost);
  EXPECT_EQ(Sentence(view), "n4 replaces n2 (lost)");
}

TEST(Choose, KeepsAVoterThatIsSilentForAMoment) {
  const VotersView view = MakeView({"voter leader", "voter silent", "voter", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 2, 3));
  EXPECT_EQ(Choose(view).why, Why::kUnchanged);
  EXPECT_EQ(Sentence(view), "");
}

TEST(Choose, ReplacesADrainedVoterEvenIfItLeads) {
  const VotersView view = MakeView({"voter drained leader", "voter", "voter", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(2, 3, 4));
  EXPECT_EQ(Choose(view).why, Why::kDrained);
  EXPECT_EQ(Sentence(view), "n4 replaces n1 (drained)");
}

TEST(Choose, ADrainedVoterStaysWhileNoStandbyIsReady) {
  EXPECT_THAT(Chosen(MakeView({"voter drained", "voter", "voter", "new"})), ElementsAre(1, 2, 3));
}

TEST(Choose, ALostVoterIsWorseThanADrainedOne) {
  EXPECT_THAT(Chosen(MakeView({"voter lost", "voter drained", "voter", "standby"})), ElementsAre(2, 3, 4));
  EXPECT_THAT(Chosen(MakeView({"voter lost", "voter", "voter", "standby drained"})), ElementsAre(2, 3, 4));
}

TEST(Choose, SpreadsTheVotersOverTheZones) {
  const VotersView view =
      MakeView({"voter zone=a leader", "voter zone=a", "voter zone=b", "standby zone=b", "standby zone=c"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 5));
  EXPECT_EQ(Choose(view).why, Why::kZone);
  EXPECT_EQ(Sentence(view), "n5 replaces n2 to spread the voters over the zones");
}

TEST(Choose, EqualZonesChangeNothing) {
  EXPECT_THAT(Chosen(MakeView({"voter zone=a", "voter zone=a", "voter zone=a", "standby zone=a"})),
              ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen(MakeView({"voter zone=a", "voter zone=a", "voter zone=b", "standby zone=b"})),
              ElementsAre(1, 2, 3));
}

TEST(Choose, AMemberWithoutAZoneHasItsOwn) {
  EXPECT_THAT(Chosen(MakeView({"voter", "voter", "voter", "standby zone=a"})), ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen(MakeView({"voter zone=a leader", "voter zone=a", "voter", "standby"})), ElementsAre(1, 3, 4));
}

TEST(Choose, ReplacesASlowVoter) {
  const VotersView view = MakeView({"voter", "voter slow", "voter", "standby slow", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 5));
  EXPECT_EQ(Choose(view).why, Why::kSlow);
  EXPECT_EQ(Sentence(view), "n5 replaces n2 (slow)");
}

TEST(Choose, AFasterStandbyIsNoReasonForAChange) {
  EXPECT_THAT(Chosen(MakeView({"voter step=60000", "voter step=60000", "voter step=60000", "standby step=100"})),
              ElementsAre(1, 2, 3));
}

TEST(Choose, TheLeaderStaysWhenTheNumberOfVotersFalls) {
  EXPECT_THAT(Chosen(MakeView({"voter step=100", "voter step=100", "voter step=9000 leader"}, 1)), ElementsAre(3));
}

TEST(Choose, TakesTheFastestStandby) {
  const VotersView view = MakeView(
      {"voter leader", "voter lost", "voter", "standby", "standby step=4500", "standby step=900", "standby step=600"});
  // 600 and 900 microseconds lie in the same power of two. An unknown time comes last.
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 6));
}

TEST(Choose, TheLowestIdsDecideLast) {
  EXPECT_THAT(Chosen(MakeView({"voter", "voter lost", "voter", "standby", "standby"})), ElementsAre(1, 3, 4));
}

// ---- the number of voters ----

TEST(Choose, TheNumberOfVotersIsTheLargestOddNumberOfMembers) {
  for (size_t members = 1; members <= 15; ++members) {
    VotersView view = MakeView({"voter leader"}, 15);
    for (uint64_t id = 2; id <= members; ++id) {
      view.members.push_back({.id = {id}, .started = true, .able = true, .ready = true});
    }
    EXPECT_EQ(Choose(view).voters.size(), members - 1 + members % 2) << members;
    view.voters_max = 4;
    EXPECT_EQ(Choose(view).voters.size(), members >= 3 ? 3 : 1) << members;
  }
}

TEST(Choose, GrowsFromOneVoterInOneStep) {
  const VotersView view = MakeView({"voter leader", "standby", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 2, 3));
  EXPECT_EQ(Choose(view).why, Why::kMoreVoters);
  EXPECT_EQ(Sentence(view), "n2 and n3 become voters");
}

TEST(Choose, GrowsInStepsSoThatTodaysVotersAreAMajority) {
  VotersView view = MakeView({"voter", "voter", "voter", "standby", "standby", "standby", "standby"}, 7);
  EXPECT_THAT(Chosen(view), ElementsAre(1, 2, 3, 4, 5));
  view = WithVoters(view, Choose(view).voters);
  EXPECT_THAT(Chosen(view), ElementsAre(1, 2, 3, 4, 5, 6, 7));
}

TEST(Choose, ShrinksWhenFewerVotersAreWanted) {
  const VotersView view = MakeView({"voter", "voter", "voter leader", "voter", "voter lost"}, 3);
  EXPECT_THAT(Chosen(view), ElementsAre(1, 2, 3));
  EXPECT_EQ(Choose(view).why, Why::kFewerVoters);
  EXPECT_EQ(Sentence(view), "n4 and n5 (lost) no longer vote: 3 voters are enough");
  EXPECT_EQ(Chosen(MakeView({"voter", "voter", "voter"}, 0)).size(), 1u);
}

TEST(Choose, AnEvenNumberOfVotersBecomesOdd) {
  EXPECT_THAT(Chosen(MakeView({"voter", "voter leader"})), ElementsAre(2));
  EXPECT_THAT(Chosen(MakeView({"voter", "voter", "standby"})), ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen(MakeView({"voter", "voter", "voter lost", "voter"}, 5)), ElementsAre(1, 2, 4));
  EXPECT_EQ(Sentence(MakeView({"voter", "voter leader"})), "n1 no longer votes: 1 voter is enough");
}

TEST(Choose, AFailureNeverLowersTheNumberOfVoters) {
  EXPECT_THAT(Chosen(MakeView({"voter", "voter", "voter lost"})), ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen(MakeView({"voter", "voter", "voter", "voter lost", "voter lost"}, 5)), ElementsAre(1, 2, 3, 4, 5));
}

// ---- the majority rule ----

TEST(Choose, WithoutAQuorumTheVotersStay) {
  EXPECT_THAT(Chosen(MakeView({"voter", "voter lost", "voter lost", "standby", "standby"})), ElementsAre(1, 2, 3));
  EXPECT_THAT(Chosen(MakeView({"voter lost", "standby"})), ElementsAre(1));
  EXPECT_THAT(Chosen(MakeView({"standby", "standby"})), ElementsAre());
  EXPECT_THAT(Chosen(MakeView({})), ElementsAre());
}

TEST(Choose, ADrainedMajorityIsReplacedInTwoSteps) {
  VotersView view = MakeView({"voter drained", "voter drained", "voter", "standby", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 4));
  view = WithVoters(view, Choose(view).voters);
  EXPECT_THAT(Chosen(view), ElementsAre(3, 4, 5));
}

TEST(Choose, TheOnlyVoterOfTwoMembersKeepsItsVote) {
  const VotersView view = MakeView({"voter drained", "standby"});
  EXPECT_THAT(Chosen(view), ElementsAre(1));
  EXPECT_EQ(FindWhyNot(view, {2}), WhyNot::kMajorityRule);
}

// ---- large clusters ----

TEST(Choose, MoreThanFifteenMembersAreLimitedToFifteenCandidates) {
  VotersView view = MakeView({"standby", "voter lost", "voter", "voter"});
  for (uint64_t id = 5; id <= 40; ++id) {
    view.members.push_back({.id = {id}, .started = true, .able = true, .ready = true});
  }
  EXPECT_THAT(Chosen(view), ElementsAre(1, 3, 4));
  EXPECT_EQ(FindWhyNot(view, {40}), WhyNot::kNotCompared);
  for (MemberView& member : view.members) member.votes = true;
  EXPECT_EQ(Choose(view).voters.size(), 40u);  // such a cluster does not heal itself
  view.members.push_back({.id = {41}, .started = true, .able = true, .ready = true});
  EXPECT_EQ(FindWhyNot(view, {41}), WhyNot::kNotCompared);
}

// ---- WhyNot ----

TEST(FindWhyNot, NamesTheFirstRowInWhichTheMemberLoses) {
  const VotersView view = MakeView({"voter leader zone=a", "voter zone=b", "voter zone=c", "standby", "standby drained",
                                    "standby slow", "standby lost", "new", "absent"});
  EXPECT_EQ(FindWhyNot(view, {1}), WhyNot::kChosen);
  EXPECT_EQ(FindWhyNot(view, {4}), WhyNot::kEnoughVoters);
  EXPECT_EQ(FindWhyNot(view, {5}), WhyNot::kDrained);
  EXPECT_EQ(FindWhyNot(view, {6}), WhyNot::kSlow);
  EXPECT_EQ(FindWhyNot(view, {7}), WhyNot::kLost);
  EXPECT_EQ(FindWhyNot(view, {8}), WhyNot::kNotReady);
  EXPECT_EQ(FindWhyNot(view, {9}), WhyNot::kNotStarted);
  EXPECT_EQ(FindWhyNot(view, {10}), WhyNot::kUnknown);
}

TEST(FindWhyNot, ComparesTheBestSetWithTheMember) {
  const VotersView lost = MakeView({"voter leader zone=a step=100", "voter lost zone=b", "voter zone=c step=100",
                                    "standby zone=b step=100", "standby zone=b step=100", "standby step=9000"});
  EXPECT_EQ(FindWhyNot(lost, {2}), WhyNot::kLost);
  EXPECT_EQ(FindWhyNot(lost, {5}), WhyNot::kIds);
  EXPECT_EQ(FindWhyNot(lost, {6}), WhyNot::kStep);
  const VotersView zones = MakeView({"voter zone=a", "voter lost", "voter zone=b", "standby zone=a", "standby zone=c"});
  EXPECT_EQ(FindWhyNot(zones, {4}), WhyNot::kZone);
  EXPECT_EQ(FindWhyNot(MakeView({"voter", "voter leader", "voter"}, 1), {1}), WhyNot::kLeader);
}

TEST(FindWhyNot, EveryReasonHasItsText) {
  for (int why = 1; why <= static_cast<int>(WhyNot::kNotCompared); ++why) {
    EXPECT_NE(Text(static_cast<WhyNot>(why)), "") << why;
    EXPECT_NE(Text(static_cast<WhyNot>(why)), "unknown") << why;
  }
  for (int why = 0; why <= static_cast<int>(Why::kSlow); ++why)
    EXPECT_NE(Name(static_cast<Why>(why)), "unknown") << why;
}

}  // namespace
}  // namespace regent::server
