// Tries all combinations of the facts of a start.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <functional>
#include <string>

#include "server/start/plan.h"

namespace regent::server {
namespace {

using Planner = std::function<StartStep(const StartFacts&)>;

template <typename Fact>
void Choose(size_t& number, Fact last, Fact& fact) {
  const size_t values = static_cast<size_t>(last) + 1;
  fact = static_cast<Fact>(number % values);
  number /= values;
}

// False if `number` is beyond the last combination.
bool Combination(size_t number, StartFacts& facts) {
  // Does not compile when a fact is added.
  auto& [contents, remains, returning, recovery, token, expects, forces, stage, peers, voters, enrolled, forced] =
      facts;
  Choose(number, Contents::kUnusable, contents);
  Choose(number, Returning::kNamesFormerOwner, returning);
  Choose(number, RecoveryWish::kOld, recovery);
  Choose(number, Stage::kLogHasEntries, stage);
  Choose(number, NamedPeers::kRestored, peers);
  Choose(number, StoredVoters::kMostAreSilent, voters);
  for (bool* fact : {&remains, &token, &expects, &forces, &enrolled, &forced}) Choose(number, true, *fact);
  return number == 0;
}

// What must hold for each step, stated without the order of the rules.
bool IsSafe(const StartFacts& facts, StartStep step) {
  using enum StartStep;
  const bool is_empty = facts.contents == Contents::kNothing || facts.contents == Contents::kUnfinished;
  const bool is_member = facts.contents == Contents::kMember && facts.returning != Returning::kNamesOwner;
  const bool is_open = is_member && facts.stage >= Stage::kLogIsEmpty;
  const bool has_entries = is_member && facts.stage == Stage::kLogHasEntries;
  const bool is_etcds = facts.contents == Contents::kEtcd || facts.contents == Contents::kEtcdMovedAside;
  if (facts.contents == Contents::kUnusable) return step == kRefuse;
  if (is_etcds) return step == (facts.contents == Contents::kEtcd ? kTakeOver : kFinishTakeOver);
  if (facts.stage == Stage::kBegun) return step == kLock;
  switch (step) {
    case kTakeOver:
    case kFinishTakeOver:
    case kLock:
      return false;
    case kRefuse:
      return !is_empty && !is_member;
    case kMoveAside:
      return facts.returning == Returning::kNamesOwner;
    case kPrepare:
      return (is_empty || is_member) && facts.stage == Stage::kLocked;
    case kOpen:
      return is_member && facts.stage == Stage::kPrepared;
    case kRemoveTakeOverRemains:
      return has_entries && facts.has_take_over_remains;
    case kEndReturn:
      return has_entries && facts.returning == Returning::kNamesFormerOwner;
    case kAskPeers:
      return facts.peers == NamedPeers::kNotAsked;
    case kCreate:
      return is_empty && facts.peers == NamedPeers::kNoObjection && facts.returning == Returning::kNo &&
             !facts.has_token && !facts.expects_cluster;
    case kJoinNamed:
    case kJoinWithToken:
    case kReturn:
      return is_empty || (is_open && !has_entries && !facts.has_enrolled);
    case kAskVoters:
      return is_open && facts.voters == StoredVoters::kNotAsked;
    case kRecover:
      return is_open && facts.recovery == RecoveryWish::kRecent && facts.voters == StoredVoters::kMostAreSilent;
    case kDropRecovery:
      return facts.recovery == RecoveryWish::kOld ||
             (facts.recovery == RecoveryWish::kRecent && facts.voters == StoredVoters::kMostRespond);
    case kContinueAlone:
      return is_open && facts.forces && !facts.has_forced;
    case kRun:  // no request is skipped
      return is_open && (facts.has_enrolled ||
                         (has_entries && facts.recovery == RecoveryWish::kNone && (!facts.forces || facts.has_forced)));
  }
  return false;
}

std::vector<size_t> UnsafeCombinations(const Planner& plan) {
  std::vector<size_t> unsafe;
  StartFacts facts;
  for (size_t number = 0; Combination(number, facts); ++number) {
    if (!IsSafe(facts, plan(facts))) unsafe.push_back(number);
  }
  return unsafe;
}

TEST(StartPlan, NoCombinationDeletesDataOrCreatesAClusterOverIt) {
  EXPECT_THAT(UnsafeCombinations(NextStep), ::testing::IsEmpty());
}

// This also shows that every step is reached.
TEST(StartPlan, TheCheckFindsADangerousStepInPlaceOfAnyOther) {
  for (const StartStep planted :
       {StartStep::kCreate, StartStep::kMoveAside, StartStep::kRemoveTakeOverRemains, StartStep::kRun}) {
    for (int number = 0; number <= static_cast<int>(StartStep::kRun); ++number) {
      const auto right = static_cast<StartStep>(number);
      const Planner plan = [&](const StartFacts& facts) {
        return NextStep(facts) == right ? planted : NextStep(facts);
      };
      EXPECT_EQ(UnsafeCombinations(plan).empty(), right == planted) << number;
    }
  }
}

}  // namespace

}  // namespace regent::server
