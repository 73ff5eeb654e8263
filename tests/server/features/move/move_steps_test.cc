#include "server/features/move/move_steps.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/server/features/move/move_walk.h"

namespace regent::server {
namespace {

using storage::AfterTransition;
using storage::MovePhase;
using storage::MoveState;
using ::testing::HasSubstr;

constexpr uint64_t kWalks = 2000;

std::string FirstViolation(const MoveMutants& mutants, WalkCounters& counters) {
  for (uint64_t seed = 1; seed <= kWalks; ++seed) {
    const std::string violation = WalkThroughMoves(seed, mutants, counters);
    if (!violation.empty()) return violation + ", with seed " + std::to_string(seed);
  }
  return "";
}

TEST(MoveWalk, OneSideHasAllWrites) {
  WalkCounters counters;
  ASSERT_EQ(FirstViolation({}, counters), "");
  for (const char* name : {"holding to serving", "holding to following", "leaving to following", "leaving to serving",
                           "following to copying", "following to differs", "serving to none", "outdated proposals",
                           "late raises", "late lifts", "restores of old files", "reads of the store",
                           "reads before their arbiter", "reads after their arbiter", "reads without a quorum"}) {
    EXPECT_GT(counters[name], 0U) << name;
  }
}

TEST(MoveWalk, FindsThePlantedBugs) {
  WalkCounters counters;
  EXPECT_NE(FirstViolation({.trusts_any_fence = true}, counters), "");
  EXPECT_NE(FirstViolation({.lifts_later_fences = true}, counters), "");
  EXPECT_NE(FirstViolation({.lifts_while_holding = true}, counters), "");
  EXPECT_NE(FirstViolation({.returns_to_one_member = true}, counters), "");
  EXPECT_THAT(FirstViolation({.lifts_only_newest = true}, counters), HasSubstr("no side accepts writes"));
  EXPECT_THAT(FirstViolation({.serves_behind = true}, counters), HasSubstr("writes are lost"));
  EXPECT_THAT(FirstViolation({.forgets_leases = true}, counters), HasSubstr("writes are lost"));
  EXPECT_THAT(FirstViolation({.forgets_users = true}, counters), HasSubstr("users are lost"));
  EXPECT_THAT(FirstViolation({.answers_unconfirmed = true}, counters), HasSubstr("a read is stale"));
  EXPECT_THAT(FirstViolation({.confirms_by_phase = true}, counters), HasSubstr("a read is stale"));
  EXPECT_THAT(FirstViolation({.reads_past_fence = true}, counters), HasSubstr("a read is stale"));
}

TEST(MoveSteps, NothingChangesTheSourceBeforeASwitch) {
  for (const MovePhase phase :
       {MovePhase::kFirstCopy, MovePhase::kFollowing, MovePhase::kCopying, MovePhase::kDiffers}) {
    EXPECT_EQ(NextMoveStep({.state = {phase}, .survey = SourceFacts{.fences = {1}}}), MoveStep());
  }
}

TEST(MoveSteps, ASourceThatWasGivenUpIsFencedWhenItReturns) {
  const MoveState following{MovePhase::kFollowing, 3};
  const MoveState serving = AfterTransition(following, {following, MovePhase::kServing}).value_or(following);
  EXPECT_EQ(NextMoveStep({.state = serving, .survey = SourceFacts{.fences = {3}}}),
            (MoveStep{MoveStep::Kind::kRaise, 4}));
}

TEST(MoveSteps, OnlyARestoredSourceGetsTheFenceOfTheWayBack) {
  using enum MoveStep::Kind;
  const auto step = [](const SourceFacts& source) {
    return NextMoveStep({.state = {MovePhase::kLeaving, 4}, .survey = source});
  };
  EXPECT_EQ(step({.takes_writes = true}), (MoveStep{kRaise, 3}));
  EXPECT_EQ(step({.takes_writes = true, .was_restored = true}), (MoveStep{kRaise, 4}));
  EXPECT_EQ(step({.fences = {4}, .takes_writes = true, .was_restored = true}), (MoveStep{kRenew, 4}));
  EXPECT_EQ(step({.fences = {3}, .lacks_space = true}), MoveStep());
  EXPECT_EQ(step({.fences = {4}, .lacks_space = true}), MoveStep{kEndNoSpace});
}

TEST(MoveSteps, OnlyACompleteAndEqualCopyCanServe) {
  for (const MovePhase from : {MovePhase::kFirstCopy, MovePhase::kCopying, MovePhase::kDiffers}) {
    for (const MovePhase to : {MovePhase::kHolding, MovePhase::kServing, MovePhase::kNone})
      EXPECT_FALSE(AfterTransition({from}, {{from}, to}).has_value());
  }
}

}  // namespace
}  // namespace regent::server
