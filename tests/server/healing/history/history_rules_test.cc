// The rules that protect writes from disks that went back in time. tests/sim/repair_run.h tries them in clusters.
#include "server/healing/history/history_rules.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <vector>

namespace regent::server {
namespace {

TEST(HistoryRules, AnEntryConflictsIfItsIndexHasAnotherTerm) {
  const std::vector<raft::TermRun> terms = {{.first = {10}, .term = {2}}, {.first = {20}, .term = {5}}};
  const auto conflicts = [&terms](uint64_t term, uint64_t index) { return Conflicts(terms, {30}, {{term}, {index}}); };
  EXPECT_FALSE(conflicts(2, 19));
  EXPECT_TRUE(conflicts(2, 20));
  EXPECT_TRUE(conflicts(3, 19));
  EXPECT_FALSE(conflicts(5, 99)) << "ahead of this store";
  EXPECT_FALSE(conflicts(6, 31));
  EXPECT_TRUE(conflicts(6, 30));
  EXPECT_TRUE(conflicts(4, 99)) << "terms never fall";
  EXPECT_FALSE(conflicts(1, 5)) << "before the records";
  EXPECT_TRUE(conflicts(3, 5));
  EXPECT_FALSE(Conflicts({}, {30}, {{3}, {5}}));
}

TEST(HistoryRules, AFingerprintConflictsIfTheStoreHasPassedItsTermWithoutIt) {
  const std::vector<storage::TermFingerprint> own = {{{2}, 20}, {{5}, 50}};
  EXPECT_FALSE(Conflicts(own, {{2}, 20}));
  EXPECT_FALSE(Conflicts(own, {{5}, 50}));
  EXPECT_TRUE(Conflicts(own, {{2}, 21}));
  EXPECT_TRUE(Conflicts(own, {{5}, 20}));
  EXPECT_TRUE(Conflicts(own, {{3}, 30})) << "the term has no command here";
  EXPECT_FALSE(Conflicts(own, {{6}, 60})) << "ahead of this store";
  EXPECT_FALSE(Conflicts(own, {{1}, 10})) << "before the records";
  EXPECT_FALSE(Conflicts({}, {{2}, 20}));
}

TEST(HistoryRules, NoEntryOfTheSameHistoryConflicts) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 300; ++round) {
    const uint64_t recorded_from = 1 + random() % 30, applied = 1 + random() % 40;
    std::vector<raft::LogEnd> history;
    std::vector<raft::TermRun> terms;
    for (uint64_t index = 1, term = 1; index <= 40; ++index) {
      const uint64_t rise = random() % 4 == 0 ? 1 + random() % 3 : 0;
      term += rise;
      history.push_back({{term}, {index}});
      if (index >= recorded_from && index <= applied + 2 && (terms.empty() || rise > 0))
        terms.push_back({.first = {index}, .term = {term}});
    }
    EXPECT_TRUE(std::ranges::none_of(history, [&](raft::LogEnd entry) { return Conflicts(terms, {applied}, entry); }))
        << round;
  }
}

TEST(HistoryRules, AHistoryContainsOnlyEntriesOfATermThatBeganAtTheSameIndex) {
  const std::vector<raft::TermRun> terms = {{.first = {5}, .term = {2}}, {.first = {10}, .term = {4}}};
  const auto contains = [&terms](uint64_t term, uint64_t first, uint64_t last) {
    return Contains(terms, raft::Index{12}, {{term}, {first}, {last}});
  };
  EXPECT_TRUE(contains(2, 5, 9) && contains(4, 10, 12));
  EXPECT_FALSE(contains(2, 5, 10));
  EXPECT_FALSE(contains(4, 10, 13));
  EXPECT_FALSE(contains(2, 6, 9));
  EXPECT_FALSE(contains(3, 10, 10));
}

TEST(HistoryRules, AnOutdatedMemberVotesOnlyForTheBestLogOfAllVoters) {
  const raft::LogEnd applied{{2}, {10}}, best{{2}, {15}}, any{{1000}, {1000}};
  EXPECT_EQ(ChooseFloor({.applied = applied, .best_log = best}), applied);
  EXPECT_EQ(ChooseFloor({.applied = applied, .outdated = true, .best_log = best}), best);
  EXPECT_EQ(ChooseFloor({.applied = best, .outdated = true, .best_log = applied}), best);
  EXPECT_GT(ChooseFloor({.applied = applied, .outdated = true}), any) << "a voter does not respond";
  EXPECT_GT(ChooseFloor({.applied = applied, .awaits_reports = true, .best_log = best}), any);
}

}  // namespace
}  // namespace regent::server
