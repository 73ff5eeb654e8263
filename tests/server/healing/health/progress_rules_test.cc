// Who is unwell, and which link is broken.
#include "server/healing/health/progress_rules.h"

#include <gtest/gtest.h>

namespace regent::server {
namespace {

using namespace std::chrono_literals;

// Member 1 leads, and the others have just reported these waits.
ProgressFacts FactsBeside(Duration second, Duration third) {
  ProgressFacts facts{.self = {1}, .leader = {1}, .configuration = {}, .election_timeout = 1s};
  facts.configuration.voters = {{1}, {2}, {3}};
  facts.others = {{{2}, {.log = second, .store = second}}, {{3}, {.log = third, .store = third}}};
  return facts;
}

Ailment WithStoreWait(ProgressFacts facts, Duration wait) {
  facts.store.oldest = wait;
  return Diagnose(facts, {});
}

TEST(ProgressRules, OldWorkIsAnOwnFaultOnlyIfAQuorumIsMuchFaster) {
  EXPECT_EQ(WithStoreWait(FactsBeside(1ms, 1ms), 900ms), Ailment::kNone);
  EXPECT_EQ(WithStoreWait(FactsBeside(1ms, 1ms), 1s), Ailment::kSlow);
  EXPECT_EQ(WithStoreWait(FactsBeside(1ms, 1ms), 3s), Ailment::kStalled);
  EXPECT_EQ(WithStoreWait(FactsBeside(1ms, 1s), 2s), Ailment::kNone);
  EXPECT_EQ(WithStoreWait(FactsBeside(1ms, 1s), 3s), Ailment::kOverloaded);
}

TEST(ProgressRules, OldReportsProveNothing) {
  ProgressFacts facts = FactsBeside(1ms, 1ms);
  facts.others[{2}].age = 1s;
  EXPECT_EQ(WithStoreWait(facts, 1s), Ailment::kNone);
}

TEST(ProgressRules, AMachineThatIsOffIsNoBrokenLink) {
  const Hearing misses_first{.unreached = {{1}}, .can_tell = true};
  EXPECT_TRUE(FindBrokenLinks({{{2}, misses_first}, {{3}, misses_first}}).empty());
  EXPECT_TRUE(FindBrokenLinks({{{2}, misses_first}, {{3}, {.unreached = {}, .can_tell = false}}}).empty());
  EXPECT_TRUE(
      FindBrokenLinks({{{2}, misses_first}, {{3}, {.unreached = {}, .silent = {{1}}, .can_tell = true}}}).empty());
  EXPECT_EQ(FindBrokenLinks({{{2}, misses_first}, {{3}, {.unreached = {}, .can_tell = true}}}),
            std::set{MemberLink({1}, {2})});
}

TEST(ProgressRules, OneBrokenLinkMovesTheLeadershipAndTheSecondBlamesAMember) {
  const MemberLink first({1}, {2}), second({1}, {3});
  ProgressFacts facts = FactsBeside(1ms, 1ms);
  facts.links = {{first}, {first}};
  EXPECT_EQ(Diagnose(facts, {}), Ailment::kNone);
  EXPECT_EQ(FindBetterConnected(facts.links, {1}, {{2}, {3}}), raft::NodeId{3});
  facts.leader = {3};
  facts.links = {{second}, {first, second}};
  EXPECT_EQ(Diagnose(facts, {}), Ailment::kCutOff);
  EXPECT_EQ(FindBetterConnected(facts.links, {3}, {{1}, {2}}), raft::kNobody);
}

// Member 4 cannot connect to member 1, which therefore has no report of it.
TEST(ProgressRules, ASilentMemberCompletesNoTriangle) {
  const raft::Configuration configuration{.voters = {{1}, {2}, {3}}, .outgoing_voters = {}, .learners = {{4}}};
  const std::set<MemberLink> broken{MemberLink({2}, {3})};
  std::map<raft::NodeId, Hearing> hearings{{{1}, {}}, {{2}, {}}, {{3}, {}}};
  EXPECT_TRUE(IsInTriangle(broken, hearings, configuration, {1}));
  hearings[{1}].silent = {{4}};
  EXPECT_FALSE(IsInTriangle(broken, hearings, configuration, {1}));
}

// Otherwise the first of several equally slow members to continue its series would seem to be the only slow one.
TEST(SlowWaitsTest, ASeriesIsReportedAsLongAsItCanGoOn) {
  SlowWaits waits(std::chrono::milliseconds(100));
  MonotonicTime now;
  for (int slow = 0; slow < 5; ++slow) waits.Add(now += std::chrono::seconds(1), std::chrono::seconds(1));
  EXPECT_EQ(waits.Usual(now + std::chrono::seconds(9)), std::chrono::seconds(1));
  for (int fast = 0; fast < 3; ++fast) waits.Add(now += std::chrono::milliseconds(1), std::chrono::milliseconds(1));
  EXPECT_EQ(waits.Usual(now + std::chrono::seconds(3)), Duration::zero());
  waits.Add(now + std::chrono::seconds(3), std::chrono::milliseconds(200));
  EXPECT_EQ(waits.series().value_or(SlowSeries()).steps, 1);
}

}  // namespace
}  // namespace regent::server
