#include "server/transport/peer/testimony.h"

#include <gtest/gtest.h>

#include <string>

#include "raft/configuration.h"
#include "server/healing/history/history_rules.h"
#include "server/transport/peer/frame.h"

namespace regent::server {
namespace {

constexpr HistoryMark kOld{.entry = {{2}, {10}}, .voters = 1};
constexpr HistoryMark kNew{.entry = {{3}, {50}}, .voters = 2};
constexpr raft::LogEnd kRecoveredAt{{2}, {20}};
constexpr TestimonyFacts kKnown{.has_known_key = true};

Testimony At(HistoryMark mark) { return {.cluster_id = 7, .node_id = 5, .name = "n5", .mark = mark}; }

KnownHistory Recovered() { return {.mark = kNew, .left_behind = {{5, kRecoveredAt}}, .returning = {"key of n5"}}; }

HistoryMark MarkOf(std::vector<raft::NodeId> voters, std::vector<raft::NodeId> learners) {
  const raft::ConfigurationEntry configuration{{.voters = std::move(voters), .learners = std::move(learners)}, ""};
  const raft::Entry entry{
      .index = {10}, .term = {2}, .type = raft::EntryType::kConfiguration, .data = raft::Encode(configuration)};
  return MakeKnownHistory(entry, {}, {}).mark;
}

TEST(HistoryMark, DependsOnTheVotersAndNotOnTheStandbys) {
  EXPECT_EQ(MarkOf({{1}, {2}, {3}}, {}).entry, kOld.entry);
  EXPECT_EQ(MarkOf({{1}, {2}, {3}}, {}), MarkOf({{1}, {2}, {3}}, {{4}}));
  EXPECT_NE(MarkOf({{1}, {2}, {6}}, {}), MarkOf({{1}, {3}, {5}}, {}));
}

TEST(HistoryMark, IsBehindOnlyALaterEntryWithOtherVoters) {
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

TEST(JudgeTestimony, BelievesALaterHistoryOnlyFromAKnownKey) {
  EXPECT_EQ(JudgeTestimony(At(kOld), At(kNew), kKnown), Verdict::kLater);
  EXPECT_EQ(JudgeTestimony(At({}), At(kNew), kKnown), Verdict::kLater);
  EXPECT_EQ(JudgeTestimony(At(kOld), At(kNew), {}), Verdict::kNothing);
  EXPECT_EQ(JudgeTestimony(At(kNew), At(kOld), kKnown), Verdict::kNothing);
  EXPECT_EQ(JudgeTestimony(At(kOld), {.cluster_id = 8, .mark = kNew}, kKnown), Verdict::kNothing);
}

TEST(JudgeTestimony, GivesUpOnlyALogThatAnUnknownMemberWithALeaderHas) {
  Testimony own = At(kOld), other = At(kNew);
  own.log_end = other.log_end = TermSpan{{2}, {5}, {20}};
  other.has_leader = true;
  other.members = {{.id = 9}};
  EXPECT_EQ(JudgeTestimony(own, other, kKnown), Verdict::kLaterWithOwnLog);
  EXPECT_EQ(JudgeTestimony(own, other, {}), Verdict::kNothing);
  EXPECT_EQ(JudgeTestimony(own, other, {.has_known_key = true, .is_member = true}), Verdict::kLater);
  const auto judge_with = [&](const auto& change) {
    Testimony changed = other;
    change(changed);
    return JudgeTestimony(own, changed, kKnown);
  };
  EXPECT_EQ(judge_with([](Testimony& one) { one.has_leader = false; }), Verdict::kLater);
  EXPECT_EQ(judge_with([](Testimony& one) { one.members.clear(); }), Verdict::kLater);
  EXPECT_EQ(judge_with([](Testimony& one) { one.log_end.reset(); }), Verdict::kLater);
}

TEST(JudgeTestimony, LeavesAMemberWithoutALeaderToItsReports) {
  Testimony member = At(kNew);
  const TestimonyFacts facts{.has_known_key = true, .is_member = true};
  EXPECT_EQ(JudgeTestimony(At(kOld), member, facts), Verdict::kNothing);
  member.has_leader = true;
  EXPECT_EQ(JudgeTestimony(At(kOld), member, facts), Verdict::kLater);
}

TEST(JudgeTestimony, SuspectsAStrangerWithLaterVotersIfBothSidesServe) {
  Testimony later = At(kNew), earlier = At(kOld);
  later.has_leader = true;
  EXPECT_EQ(JudgeTestimony(earlier, later, {.is_ready = true}), Verdict::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(JudgeTestimony(earlier, later, {.is_ready = true}), Verdict::kLagsOrLaterOfStranger);
  EXPECT_EQ(JudgeTestimony(earlier, later, {}), Verdict::kNothing);
  EXPECT_EQ(JudgeTestimony(later, earlier, {.is_ready = true}), Verdict::kNothing);
}

TEST(JudgeTestimony, SuspectsALeaderWithEarlierVoters) {
  Testimony later = At(kNew), earlier = At(kOld);
  const TestimonyFacts facts{.has_known_key = true, .is_member = true, .is_ready = true};
  later.has_leader = true;
  EXPECT_EQ(JudgeTestimony(later, earlier, facts), Verdict::kNothing);
  earlier.has_leader = true;
  EXPECT_EQ(JudgeTestimony(later, earlier, facts), Verdict::kLagsOrOlder);
}

TEST(JudgeTestimony, NeverStopsAMemberBecauseOfARecoveryElsewhere) {
  Testimony recovered = At(kNew);
  recovered.mark.recovered_in = kRecoveredAt.term;
  recovered.mark.left_behind = 1;
  EXPECT_EQ(JudgeTestimony(At(kOld), recovered, kKnown), Verdict::kNothing);
  recovered.continued_without = kRecoveredAt;
  EXPECT_EQ(JudgeTestimony(At(kOld), recovered, kKnown), Verdict::kLeftBehind);
  EXPECT_EQ(JudgeTestimony(At(kOld), recovered, {}), Verdict::kNothing);
}

TEST(JudgeTestimony, TwoLeadersWithDifferentRecoveriesReportEachOther) {
  Testimony recovered = At(kOld), other = At(kNew);
  recovered.mark.recovered_in = kRecoveredAt.term;
  recovered.mark.left_behind = 1;
  recovered.has_leader = other.has_leader = true;
  EXPECT_EQ(JudgeTestimony(recovered, other, {.is_ready = true}), Verdict::kOlder);
  EXPECT_EQ(JudgeTestimony(other, recovered, {.is_ready = true}), Verdict::kOtherRecovery);
  EXPECT_EQ(JudgeTestimony(other, recovered, {}), Verdict::kNothing) << "it may still replay the time before";
  EXPECT_EQ(JudgeTestimony(recovered, other, {.is_member = true, .is_ready = true}), Verdict::kLagsOrOlder);
  EXPECT_EQ(JudgeTestimony(other, recovered, {.is_member = true, .is_ready = true}), Verdict::kLagsOrOtherRecovery);
  other.mark = {};
  EXPECT_EQ(JudgeTestimony(recovered, other, {.is_member = true, .is_ready = true}), Verdict::kNothing);
}

TEST(JudgeTestimony, ReportsWhatRunsOrHasStoppedOnTheOtherSide) {
  Testimony other = At(kOld);
  other.has_stopped = true;
  EXPECT_EQ(JudgeTestimony(At(kNew), other, {}), Verdict::kOlder);
  other = At(kOld);
  EXPECT_EQ(JudgeTestimony(At(kNew), other, {.was_left_behind = true}), Verdict::kNothing);
  other.has_leader = true;
  EXPECT_EQ(JudgeTestimony(At(kNew), other, {.was_left_behind = true}), Verdict::kOlder);
  other.origin = 3;
  EXPECT_EQ(JudgeTestimony(At(kNew), other, {}), Verdict::kOtherRestore);
}

}  // namespace
}  // namespace regent::server
