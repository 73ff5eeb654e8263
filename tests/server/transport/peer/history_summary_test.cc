#include "server/transport/peer/history_summary.h"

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
constexpr HistorySummaryFacts kKnown{.has_known_key = true};

HistorySummary At(ConfigurationEpoch epoch) { return {.cluster_id = 7, .node_id = 5, .name = "n5", .epoch = epoch}; }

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

TEST(HistorySummary, SurvivesItsEncodingAndIsRefusedIfCutOff) {
  HistorySummary full = At(kNew);
  full.is_spare = full.has_stopped = true;
  full.continued_without = kRecoveredAt;
  full.log_end = TermSpan{{2}, {5}, {20}};
  full.members = {{.id = 9, .peer_urls = {"https://10.0.0.9:2380"}, .key = "key"}};
  const std::string payload = EncodeHistorySummary(full).substr(kFrameHeaderBytes + 1);
  EXPECT_EQ(DecodeHistorySummary(payload), full);
  for (size_t size = 0; size < payload.size(); ++size)
    EXPECT_FALSE(DecodeHistorySummary(payload.substr(0, size)).has_value());
}

TEST(HistorySummary, NamesTheMembersOnlyToKnownKeysOfTheSameCluster) {
  const auto answer = [](const HistorySummary& question, const std::string& key, bool is_known) {
    return AnswerQuestion(At({}), Recovered(), {{.id = 9}}, question, key, is_known);
  };
  EXPECT_EQ(answer(At(kOld), "key of n5", false).continued_without, kRecoveredAt);
  EXPECT_EQ(answer(At(kOld), "key of n5", false).members.size(), 1U);
  EXPECT_EQ(answer(At(kOld), "key of a member", true).members.size(), 1U);
  EXPECT_TRUE(answer(At(kOld), "another key", false).members.empty());
  EXPECT_EQ(answer({.cluster_id = 7, .origin = 1, .node_id = 5}, "key of n5", true), At({}));
}

TEST(EvaluateHistorySummary, BelievesALaterHistoryOnlyFromAKnownKey) {
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), At(kNew), kKnown), HistorySummaryResult::kLater);
  EXPECT_EQ(EvaluateHistorySummary(At({}), At(kNew), kKnown), HistorySummaryResult::kLater);
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), At(kNew), {}), HistorySummaryResult::kNothing);
  EXPECT_EQ(EvaluateHistorySummary(At(kNew), At(kOld), kKnown), HistorySummaryResult::kNothing);
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), {.cluster_id = 8, .epoch = kNew}, kKnown), HistorySummaryResult::kNothing);
}

TEST(EvaluateHistorySummary, GivesUpOnlyALogThatAnUnknownMemberWithALeaderHas) {
  HistorySummary own = At(kOld), other = At(kNew);
  own.log_end = other.log_end = TermSpan{{2}, {5}, {20}};
  other.has_leader = true;
  other.members = {{.id = 9}};
  EXPECT_EQ(EvaluateHistorySummary(own, other, kKnown), HistorySummaryResult::kLaterWithOwnLog);
  EXPECT_EQ(EvaluateHistorySummary(own, other, {}), HistorySummaryResult::kNothing);
  EXPECT_EQ(EvaluateHistorySummary(own, other, {.has_known_key = true, .is_member = true}),
            HistorySummaryResult::kLater);
  const auto evaluate_with = [&](const auto& change) {
    HistorySummary changed = other;
    change(changed);
    return EvaluateHistorySummary(own, changed, kKnown);
  };
  EXPECT_EQ(evaluate_with([](HistorySummary& one) { one.has_leader = false; }), HistorySummaryResult::kLater);
  EXPECT_EQ(evaluate_with([](HistorySummary& one) { one.members.clear(); }), HistorySummaryResult::kLater);
  EXPECT_EQ(evaluate_with([](HistorySummary& one) { one.log_end.reset(); }), HistorySummaryResult::kLater);
}

TEST(EvaluateHistorySummary, LeavesAMemberWithoutALeaderToItsReports) {
  HistorySummary member = At(kNew);
  const HistorySummaryFacts facts{.has_known_key = true, .is_member = true};
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), member, facts), HistorySummaryResult::kNothing);
  member.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), member, facts), HistorySummaryResult::kLater);
}

TEST(EvaluateHistorySummary, SuspectsAStrangerWithLaterVotersIfBothSidesServe) {
  HistorySummary later = At(kNew), earlier = At(kOld);
  later.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(earlier, later, {.is_ready = true}), HistorySummaryResult::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(earlier, later, {.is_ready = true}), HistorySummaryResult::kLagsOrLaterOfStranger);
  EXPECT_EQ(EvaluateHistorySummary(earlier, later, {}), HistorySummaryResult::kNothing);
  EXPECT_EQ(EvaluateHistorySummary(later, earlier, {.is_ready = true}), HistorySummaryResult::kNothing);
}

TEST(EvaluateHistorySummary, SuspectsALeaderWithEarlierVoters) {
  HistorySummary later = At(kNew), earlier = At(kOld);
  const HistorySummaryFacts facts{.has_known_key = true, .is_member = true, .is_ready = true};
  later.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(later, earlier, facts), HistorySummaryResult::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(later, earlier, facts), HistorySummaryResult::kLagsOrOlder);
}

TEST(EvaluateHistorySummary, NeverStopsAMemberBecauseOfARecoveryElsewhere) {
  HistorySummary recovered = At(kNew);
  recovered.epoch.recovered_in = kRecoveredAt.term;
  recovered.epoch.left_behind = 1;
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), recovered, kKnown), HistorySummaryResult::kNothing);
  recovered.continued_without = kRecoveredAt;
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), recovered, kKnown), HistorySummaryResult::kLeftBehind);
  EXPECT_EQ(EvaluateHistorySummary(At(kOld), recovered, {}), HistorySummaryResult::kNothing);
}

TEST(EvaluateHistorySummary, TwoLeadersWithDifferentRecoveriesReportEachOther) {
  HistorySummary recovered = At(kOld), other = At(kNew);
  recovered.epoch.recovered_in = kRecoveredAt.term;
  recovered.epoch.left_behind = 1;
  recovered.has_leader = other.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(recovered, other, {.is_ready = true}), HistorySummaryResult::kOlder);
  EXPECT_EQ(EvaluateHistorySummary(other, recovered, {.is_ready = true}), HistorySummaryResult::kOtherRecovery);
  EXPECT_EQ(EvaluateHistorySummary(other, recovered, {}), HistorySummaryResult::kNothing)
      << "it may still replay the time before";
  EXPECT_EQ(EvaluateHistorySummary(recovered, other, {.is_member = true, .is_ready = true}),
            HistorySummaryResult::kLagsOrOlder);
  EXPECT_EQ(EvaluateHistorySummary(other, recovered, {.is_member = true, .is_ready = true}),
            HistorySummaryResult::kLagsOrOtherRecovery);
  other.epoch = {};
  EXPECT_EQ(EvaluateHistorySummary(recovered, other, {.is_member = true, .is_ready = true}),
            HistorySummaryResult::kNothing);
}

TEST(EvaluateHistorySummary, ReportsWhatRunsOrHasStoppedOnTheOtherSide) {
  HistorySummary other = At(kOld);
  other.has_stopped = true;
  EXPECT_EQ(EvaluateHistorySummary(At(kNew), other, {}), HistorySummaryResult::kOlder);
  other = At(kOld);
  EXPECT_EQ(EvaluateHistorySummary(At(kNew), other, {.was_left_behind = true}), HistorySummaryResult::kNothing);
  other.has_leader = true;
  EXPECT_EQ(EvaluateHistorySummary(At(kNew), other, {.was_left_behind = true}), HistorySummaryResult::kOlder);
  other.origin = 3;
  EXPECT_EQ(EvaluateHistorySummary(At(kNew), other, {}), HistorySummaryResult::kOtherRestore);
}

}  // namespace
}  // namespace regent::server
