// Tries all combinations of the facts of a start.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <array>

#include "server/startup/start/plan.h"

namespace regent::server {
namespace {

template <typename Fact>
void Choose(size_t& number, Fact last, Fact& fact) {
  const size_t values = static_cast<size_t>(last) + 1;
  fact = static_cast<Fact>(number % values);
  number /= values;
}

// False if `number` is beyond the last combination.
bool Combination(size_t number, StartFacts& facts) {
  // Does not compile when a fact is added.
  auto& [contents, remains, returning, recovery, remembered, suspect, sound_log, token, expects, forces, stage, peers,
         voters, repair, tried_copy, enrolled, forced] = facts;
  Choose(number, Contents::kUnusable, contents);
  Choose(number, Returning::kNamesFormerOwner, returning);
  Choose(number, RecoveryWish::kOld, recovery);
  Choose(number, Stage::kLogHasEntries, stage);
  Choose(number, NamedPeers::kRestored, peers);
  Choose(number, StoredVoters::kMostAreSilent, voters);
  Choose(number, Remembered::kSpare, remembered);
  Choose(number, Repair::kAgreed, repair);
  for (bool* fact : {&suspect, &remains, &token, &expects, &forces, &enrolled, &forced, &sound_log, &tried_copy})
    Choose(number, true, *fact);
  return number == 0;
}

bool IsDataWanted(const StartFacts& facts) {
  return facts.contents == Contents::kMember && (facts.forces || facts.recovery == RecoveryWish::kRecent);
}

bool MaySalvage(const StartFacts& facts) {
  if (facts.contents == Contents::kMemberWithoutLog) return facts.recovery == RecoveryWish::kRecent;
  return (facts.contents == Contents::kDamaged || facts.repair == Repair::kNeeded) &&
         (facts.recovery == RecoveryWish::kRecent || facts.forces);
}

// What must hold for each step, stated without the order of the rules.
bool IsSafe(const StartFacts& facts, StartStep step) {
  using enum StartStep;
  const bool is_empty = facts.contents == Contents::kNothing || facts.contents == Contents::kUnfinished;
  const bool is_member = facts.contents == Contents::kMember && facts.returning != Returning::kNamesOwner &&
                         facts.repair != Repair::kNeeded && facts.repair != Repair::kAgreed;
  const bool is_open = is_member && facts.stage >= Stage::kLogIsEmpty;
  const bool has_entries = is_member && facts.stage == Stage::kLogHasEntries;
  if (facts.contents == Contents::kUnusable) return step == kRefuse;
  if (facts.contents == Contents::kEtcd) return step == kTakeOver;
  if (facts.contents == Contents::kEtcdMovedAside) return step == kFinishTakeOver;
  if (facts.stage == Stage::kBegun) return step == kLock;
  switch (step) {
    case kTakeOver:
    case kFinishTakeOver:
    case kLock:
      return false;
    case kRefuse:
      return is_empty ? facts.remembered == Remembered::kNobodyToAsk || facts.repair == Repair::kNeeded : !is_member;
    case kMoveAside:
      return facts.returning == Returning::kNamesOwner || facts.repair == Repair::kAgreed;
    case kDiscardMemberFile:
      return facts.remembered == Remembered::kAnotherMember ||
             (facts.remembered == Remembered::kSpare && IsDataWanted(facts));
    case kGiveUpData:
      return facts.remembered == Remembered::kSpare && !IsDataWanted(facts) && facts.contents != Contents::kNothing;
    case kServeAsSpare:
      return facts.remembered == Remembered::kSpare && facts.contents == Contents::kNothing;
    case kCopyStore:
      if (!facts.has_sound_log || facts.has_tried_copy) return false;
      [[fallthrough]];
    case kAskForRepair:
      return facts.remembered == Remembered::kPeers && !facts.forces && facts.contents != Contents::kMemberWithoutLog &&
             (facts.contents == Contents::kDamaged || facts.is_suspect || facts.repair == Repair::kNeeded);
    case kDropSuspicion:
      return facts.is_suspect;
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
             !facts.has_token && !facts.expects_cluster && facts.remembered == Remembered::kNothing;
    case kJoinNamed:
    case kJoinWithToken:
    case kJoinAsSuccessor:
    case kJoinEither:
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
    case kSalvage:
      return MaySalvage(facts);
    case kRun:  // no request is skipped
      return is_open && (facts.has_enrolled ||
                         (has_entries && facts.recovery == RecoveryWish::kNone && (!facts.forces || facts.has_forced)));
  }
  return false;
}

// Each combination is also evaluated with dangerous steps planted in place of the right one.
TEST(StartPlan, NoCombinationDeletesDataOrCreatesAClusterOverIt) {
  constexpr size_t kSteps = static_cast<size_t>(StartStep::kRun) + 1;
  constexpr std::array kPlanted = {StartStep::kCreate,     StartStep::kMoveAside, StartStep::kRemoveTakeOverRemains,
                                   StartStep::kGiveUpData, StartStep::kSalvage,   StartStep::kRun};
  std::array<std::array<bool, kPlanted.size()>, kSteps> found{};
  StartFacts facts;
  for (size_t number = 0; Combination(number, facts); ++number) {
    const StartStep step = NextStep(facts);
    if (!IsSafe(facts, step)) FAIL() << "combination " << number << " leads to step " << static_cast<int>(step);
    for (size_t i = 0; i < kPlanted.size(); ++i) {
      bool& is_found = found[static_cast<size_t>(step)][i];
      is_found = is_found || step == kPlanted[i] || !IsSafe(facts, kPlanted[i]);
    }
  }
  EXPECT_THAT(found, ::testing::Each(::testing::Each(true))) << "every step is reached, and every planted one is found";
}

}  // namespace

}  // namespace regent::server
