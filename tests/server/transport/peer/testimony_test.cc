#include "server/transport/peer/testimony.h"

#include <gtest/gtest.h>

#include <string>

#include "raft/configuration.h"
#include "server/healing/history/history_rules.h"
#include "server/transport/peer/frame.h"

namespace regent::server {
namespace {

constexpr ConfigurationEpoch kOld{.entry = {{2}, {10}}, .voters = 1};
constexpr ConfigurationEpoch kNew{.entry = {{3}, {50}}, .voters = 2};
constexpr raft::LogEnd kRecoveredAt{{2}, {20}};
constexpr TestimonyFacts kKnown{.has_known_key = true};

Testimony At(ConfigurationEpoch epoch) { return {.cluster_id = 7, .node_id = 5, .name = "n5", .epoch = epoch}; }

KnownHistory Recovered() { return {.epoch = kNew, .left_behind = {{5, kRecoveredAt}}, .returning = {"key of n5"}}; }

ConfigurationEpoch EpochOf(std::vector<raft::NodeId> voters, std::vector<raft::NodeId> learners) {
  const raft::ConfigurationEntry configuration{{.voters = std::move(voters), .learners = std::move(learners)}, ""};
  const raft::Entry entry{
      .index = {10}, .term = {2}, .type = raft::EntryType::kConfiguration, .data = raft::Encode(configuration)};
  return MakeKnownHistory(entry, {}, {}).epoch;
}

TEST(ConfigurationEpoch, DependsOnTheVotersAndNotOnTheStandbys) {
  EXPECT_EQ(EpochOf({{1}, {2}, {3}}, {}).entry, kOld.entry);
  EXPECT_EQ(EpochOf({{1}, {2}, {3}}, {}), EpochOf({{1}, {2}, {3}}, {{4}}));
  EXPECT_NE(EpochOf({{1}, {2}, {6}}, {}), EpochOf({{1}, {3}, {5}}, {}));
}

TEST(ConfigurationEpoch, IsBehindOnlyALaterEntryWithOtherVoters) {
  EXPECT_TRUE(IsBehind(kOld, kNew));
  EXPECT_FALSE(IsBehind(kNew, kOld));
  EXPECT_FALSE(IsBehind(kOld, {.entry = kNew.entry, .voters = kOld.voters}));
  EXPECT_FALSE(IsBehind({}, kNew));
  EXPECT_FALSE(IsBehind(kOld, {}));
}

TEST(KnownHistory, SurvivesItsEncodingAndIsUnknownIfCutOff) {
  const std::string bytes = EncodeKnownHistory(Recovered());
  EXPECT_EQ(DecodeKnownHistory(bytes), Recovered());
  EXPECT_EQ(DecodeKnownHistory(bytes + "a later field"), Recovered());
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_EQ(DecodeKnownHistory(bytes.substr(0, size)), KnownHistory());
}

TEST(Testimony, SurvivesItsEncodingAndIsRefusedIfCutOff) {
  Testimony full = At(kNew);
  full.is_spare = full.has_stopped = true;
  full.continued_without = kRecoveredAt;
  full.log_end = TermSpan{{2}, {5}, {20}};
  full.members = {{.id = 9, .peer_urls = {"https://10.0.0.9:2380"}, .key = "key"}};
  const std::string payload = EncodeTestimony(full).substr(kFrameHeaderBytes + 1);
  EXPECT_EQ(DecodeTestimony(payload), full);
  for (size_t size = 0; size < payload.size(); ++size)
    EXPECT_FALSE(DecodeTestimony(payload.substr(0, size)).has_value());
}

TEST(Testimony, NamesTheMembersOnlyToKnownKeysOfTheSameCluster) {
  const auto answer = [](const Testimony& question, const std::string& key, bool is_known) {
    return AnswerQuestion(At({}), Recovered(), {{.id = 9}}, question, key, is_known);
  };
  EXPECT_EQ(answer(At(kOld), "key of n5", false).continued_without, kRecoveredAt);
  EXPECT_EQ(answer(At(kOld), "key of n5", false).members.size(), 1U);
  EXPECT_EQ(answer(At(kOld), "key of a member", true).members.size(), 1U);
  EXPECT_TRUE(answer(At(kOld), "another key", false).members.empty());
  EXPECT_EQ(answer({.cluster_id = 7, .origin = 1, .node_id = 5}, "key of n5", true), At({}));
}

TEST(EvaluateTestimony, BelievesALaterHistoryOnlyFromAKnownKey) {
  EXPECT_EQ(EvaluateTestimony(At(kOld), At(kNew), kKnown), TestimonyResult::kLater);
  EXPECT_EQ(EvaluateTestimony(At({}), At(kNew), kKnown), TestimonyResult::kLater);
  EXPECT_EQ(EvaluateTestimony(At(kOld), At(kNew), {}), TestimonyResult::kNothing);
  EXPECT_EQ(EvaluateTestimony(At(kNew), At(kOld), kKnown), TestimonyResult::kNothing);
  EXPECT_EQ(EvaluateTestimony(At(kOld), {.cluster_id = 8, .epoch = kNew}, kKnown), TestimonyResult::kNothing);
}

TEST(EvaluateTestimony, GivesUpOnlyALogThatAnUnknownMemberWithALeaderHas) {
  Testimony own = At(kOld), other = At(kNew);
  own.log_end = other.log_end = TermSpan{{2}, {5}, {20}};
  other.has_leader = true;
  other.members = {{.id = 9}};
  EXPECT_EQ(EvaluateTestimony(own, other, kKnown), TestimonyResult::kLaterWithOwnLog);
  EXPECT_EQ(EvaluateTestimony(own, other, {}), TestimonyResult::kNothing);
  EXPECT_EQ(EvaluateTestimony(own, other, {.has_known_key = true, .is_member = true}), TestimonyResult::kLater);
  const auto evaluate_with = [&](const auto& change) {
    Testimony changed = other;
    change(changed);
    return EvaluateTestimony(own, changed, kKnown);
  };
  EXPECT_EQ(evaluate_with([](Testimony& one) { one.has_leader = false; }), TestimonyResult::kLater);
  EXPECT_EQ(evaluate_with([](Testimony& one) { one.members.clear(); }), TestimonyResult::kLater);
  EXPECT_EQ(evaluate_with([](Testimony& one) { one.log_end.reset(); }), TestimonyResult::kLater);
}

TEST(EvaluateTestimony, LeavesAMemberWithoutALeaderToItsReports) {
  Testimony member = At(kNew);
  const TestimonyFacts facts{.has_known_key = true, .is_member = true};
  EXPECT_EQ(EvaluateTestimony(At(kOld), member, facts), TestimonyResult::kNothing);
  member.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(At(kOld), member, facts), TestimonyResult::kLater);
}

TEST(EvaluateTestimony, SuspectsAStrangerWithLaterVotersIfBothSidesServe) {
  Testimony later = At(kNew), earlier = At(kOld);
  later.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(earlier, later, {.is_ready = true}), TestimonyResult::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(earlier, later, {.is_ready = true}), TestimonyResult::kLagsOrLaterOfStranger);
  EXPECT_EQ(EvaluateTestimony(earlier, later, {}), TestimonyResult::kNothing);
  EXPECT_EQ(EvaluateTestimony(later, earlier, {.is_ready = true}), TestimonyResult::kNothing);
}

TEST(EvaluateTestimony, SuspectsALeaderWithEarlierVoters) {
  Testimony later = At(kNew), earlier = At(kOld);
  const TestimonyFacts facts{.has_known_key = true, .is_member = true, .is_ready = true};
  later.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(later, earlier, facts), TestimonyResult::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(later, earlier, facts), TestimonyResult::kLagsOrOlder);
}

TEST(EvaluateTestimony, NeverStopsAMemberBecauseOfARecoveryElsewhere) {
  Testimony recovered = At(kNew);
  recovered.epoch.recovered_in = kRecoveredAt.term;
  recovered.epoch.left_behind = 1;
  EXPECT_EQ(EvaluateTestimony(At(kOld), recovered, kKnown), TestimonyResult::kNothing);
  recovered.continued_without = kRecoveredAt;
  EXPECT_EQ(EvaluateTestimony(At(kOld), recovered, kKnown), TestimonyResult::kLeftBehind);
  EXPECT_EQ(EvaluateTestimony(At(kOld), recovered, {}), TestimonyResult::kNothing);
}

TEST(EvaluateTestimony, TwoLeadersWithDifferentRecoveriesReportEachOther) {
  Testimony recovered = At(kOld), other = At(kNew);
  recovered.epoch.recovered_in = kRecoveredAt.term;
  recovered.epoch.left_behind = 1;
  recovered.has_leader = other.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(recovered, other, {.is_ready = true}), TestimonyResult::kOlder);
  EXPECT_EQ(EvaluateTestimony(other, recovered, {.is_ready = true}), TestimonyResult::kOtherRecovery);
  EXPECT_EQ(EvaluateTestimony(other, recovered, {}), TestimonyResult::kNothing)
      << "it may still replay the time before";
  EXPECT_EQ(EvaluateTestimony(recovered, other, {.is_member = true, .is_ready = true}), TestimonyResult::kLagsOrOlder);
  EXPECT_EQ(EvaluateTestimony(other, recovered, {.is_member = true, .is_ready = true}),
            TestimonyResult::kLagsOrOtherRecovery);
  other.epoch = {};
  EXPECT_EQ(EvaluateTestimony(recovered, other, {.is_member = true, .is_ready = true}), TestimonyResult::kNothing);
}

TEST(EvaluateTestimony, ReportsWhatRunsOrHasStoppedOnTheOtherSide) {
  Testimony other = At(kOld);
  other.has_stopped = true;
  EXPECT_EQ(EvaluateTestimony(At(kNew), other, {}), TestimonyResult::kOlder);
  other = At(kOld);
  EXPECT_EQ(EvaluateTestimony(At(kNew), other, {.was_left_behind = true}), TestimonyResult::kNothing);
  other.has_leader = true;
  EXPECT_EQ(EvaluateTestimony(At(kNew), other, {.was_left_behind = true}), TestimonyResult::kOlder);
  other.origin = 3;
  EXPECT_EQ(EvaluateTestimony(At(kNew), other, {}), TestimonyResult::kOtherRestore);
}

}  // namespace
}  // namespace regent::server
