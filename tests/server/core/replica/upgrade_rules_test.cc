#include "server/core/replica/upgrade_rules.h"

#include <gtest/gtest.h>

#include "storage/cluster/admissions.h"
#include "storage/disk/formats.h"

namespace regent::server {
namespace {

using std::chrono::days;
using std::chrono::minutes;
using std::chrono::seconds;
using storage::UpgradeChoice;
using storage::UpgradeProgress;
using enum UpgradeChoice::Kind;

constexpr uint8_t kBefore = storage::kPreviousFormat;
constexpr uint8_t kAfter = kBefore + 1;

// All nodes have read the new format for so long, and the leader has saved that.
UpgradeFacts After(seconds waited) {
  return {.format = kBefore,
          .own = kAfter,
          .readable = {kAfter, kAfter, kAfter},
          .record = {.choice = {}, .progress = {kAfter, waited, 7}},
          .term = {7},
          .previous_term = {5},
          .period = days(7)};
}

TEST(UpgradeRules, TheFormatRisesWhenTheWholePeriodHasPassed) {
  UpgradeFacts facts = After(days(7) - minutes(1));
  facts.unsaved = seconds(59);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
  facts.unsaved = seconds(60);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(RaiseFormat{kAfter}));
}

TEST(UpgradeRules, TheLeaderSavesEveryTenMinutes) {
  UpgradeFacts facts = After(days(1));
  facts.unsaved = minutes(10) - seconds(1);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
  facts.unsaved = minutes(10);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter, days(1) + minutes(10), 7}));
  facts.record = {};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter, minutes(10), 7}));
}

TEST(UpgradeRules, ASilentNodeHoldsTheFormatBackAndKeepsTheProgress) {
  UpgradeFacts facts = After(days(7));
  facts.readable = {kAfter, 0, kAfter};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
  facts.record.choice = {kFinish, kAfter};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
}

TEST(UpgradeRules, ANodeThatHasGoneBackErasesTheProgressOnce) {
  UpgradeFacts facts = After(days(6));
  facts.readable = {kAfter, 0, kBefore};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress()));
  facts.record.progress = {};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
}

TEST(UpgradeRules, ANewLeaderContinuesUnlessAnUnknownLeaderCameBetween) {
  UpgradeFacts facts = After(days(6));
  facts.term = {10};
  facts.previous_term = {7};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter, days(6), 10}));
  facts.readable = {kAfter, kAfter, 0};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter, days(6), 10}));
  facts.readable = {kAfter};
  facts.record.progress.waited = days(7);
  facts.previous_term = {8};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress()));
}

TEST(UpgradeRules, AFurtherUpgradeHasAPeriodOfItsOwn) {
  for (const uint8_t format : {kBefore, kAfter}) {
    UpgradeFacts facts = After(days(7));
    facts.format = format;
    facts.readable = {kAfter + 1, kAfter + 1, kAfter + 1};
    facts.record.choice = {kFinish, kAfter};
    facts.unsaved = minutes(10);
    EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter + 1, minutes(10), 7}));
  }
}

TEST(UpgradeRules, AHoldOutlastsThePeriodWithoutFurtherWrites) {
  UpgradeFacts facts = After(days(6));
  facts.record.choice = {kHold, kBefore};
  facts.unsaved = days(100);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(UpgradeProgress{kAfter, days(7), 7}));
  facts.record.progress.waited = days(7);
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
}

TEST(UpgradeRules, FinishNeedsOnlyTheLastUpgrade) {
  UpgradeFacts facts = After(seconds(0));
  facts.record = {.choice = {kFinish, kAfter}, .progress = {}};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(RaiseFormat{kAfter}));
  facts.readable = {kAfter, kBefore};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
}

TEST(UpgradeRules, NewAndImportedStoresDoNotWait) {
  for (const uint8_t format : {uint8_t{1}, storage::kAuthFormat}) {
    UpgradeFacts facts = After(seconds(0));
    facts.format = format;
    facts.record = {};
    facts.readable = {kAfter, 0, kAfter};
    EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(RaiseFormat{kAfter}));
    facts.readable = {kAfter, 0, kBefore};
    EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(RaiseFormat{kBefore}));
  }
}

TEST(UpgradeRules, AnOlderClusterGetsThePreviousFormatAtOnceUnlessItIsHeld) {
  UpgradeFacts facts = After(seconds(0));
  facts.format = storage::kSparesFormat;
  facts.readable = {kAfter, 0, kAfter};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(RaiseFormat{kBefore}));
  facts.record.choice = {kHold, kBefore};
  EXPECT_EQ(NextUpgradeStep(facts), UpgradeStep(KeepFormat()));
}

TEST(UpgradeRecord, HasTheFormOfTokensThatAdmitNoNode) {
  const UpgradeChoice choice{kFinish, 255};
  const UpgradeProgress progress{255, days(48), UINT32_MAX};
  std::vector<api::Admission> rows = {{.hash = std::string(storage::kHashBytes, 'h'), .expires = INT64_MAX}};
  for (const api::TokenCreateRequest& command : {CommandToStore(choice, 0), CommandToStore(progress, 0)}) {
    rows.push_back({.hash = command.secret_hash, .expires = command.expires, .uses = command.uses});
    EXPECT_EQ(command.uses, 0u);
    EXPECT_FALSE(storage::CheckAdmission(&rows.back(), command.expires - 1).ok());
  }
  EXPECT_EQ(storage::UpgradeIn(rows).choice, choice);
  EXPECT_EQ(storage::UpgradeIn(rows).progress, progress);
  // The format is frozen.
  EXPECT_EQ(CommandToStore(UpgradeProgress{18, seconds(600), 7}, 0),
            (api::TokenCreateRequest{"regent upgrade progress.........", 0x4480025800000007, 0, 0}));
  EXPECT_EQ(CommandToStore(UpgradeChoice{kHold, 18}, 0),
            (api::TokenCreateRequest{"regent upgrade choice...........", 0x4480000000000001, 0, 0}));
}

}  // namespace
}  // namespace regent::server
