// Planted bugs for the checks of a site that no canary of site_run.h reaches.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

void BuildThreeMembers(Site& site) {
  const std::string token = site.IssueToken(site.Init());
  for (int i = 0; i < 2; ++i) site.Join(site.Add(), token);
  ASSERT_EQ(site.Await([&site] { return site.FindFlaw(); }, seconds(120)), "");
}

TEST(SiteChecks, FindAWriteWithoutALogin) {
  for (const bool is_planted : {false, true}) {
    const Mutants mutants{.node = {}, .store = {.anonymous_is_root = is_planted}, .peer = {}};
    Site site(1, mutants);
    BuildThreeMembers(site);
    site.clients().EnableUsers();
    site.RunFor(seconds(60));
    EXPECT_EQ(site.verdict().broken(), is_planted);
    EXPECT_THAT(site.verdict().what(), HasSubstr(is_planted ? "accepts a write without a login" : ""));
  }
}

// Data that vanishes outside Site::Destroy counts as deleted by its node.
TEST(SiteChecks, FindTheDeletionOfTheLastCopy) {
  const Mutants none{};
  Site site(1, none);
  BuildThreeMembers(site);
  site.RunFor(seconds(10));
  for (Installation* machine : site.all()) machine->SwitchOff();
  for (Installation* machine : site.all()) machine->Erase(Disks::Which::kData);
  ASSERT_FALSE(site.verdict().broken()) << site.verdict().what();
  site.CheckCopies();
  EXPECT_THAT(site.verdict().what(), HasSubstr("has deleted the last copy"));
}

// A removed node stays down, and leaves again whenever its machine boots.
TEST(SiteChecks, FindALoopOnlyInEndingsThatLeadToAStart) {
  using enum server::Ending::Kind;
  for (const server::Ending::Kind kind : {kRestart, kFail, kLeave}) {
    const Mutants none{};
    Site site(1, none);
    Installation& machine = site.Add();
    for (int i = 0; i < 3; ++i) site.lives().OnExit(machine, {kind, "removed", server::RemovalRecord()});
    EXPECT_EQ(site.verdict().what(), kind == kLeave ? "" : "m1 restarts again and again without progress: removed");
  }
}

TEST(SiteChecks, ExcuseALateAcknowledgementOnlyIfAFaultTookTheLastCopy) {
  for (const auto& [had_copy, has_copy] : {std::pair{true, false}, {true, true}, {false, false}}) {
    Ledger ledger;
    const Ledger::Write write = ledger.Begin();
    const Ledger::Numbers copy = {write.number}, none;
    ledger.OnDestroyed(had_copy ? copy : none, has_copy ? copy : none, {});
    api::TxnResult result;
    result.responses.emplace_back(api::PutResult());
    ledger.OnAcknowledged(write, result, {});
    EXPECT_EQ(ledger.FindUncopied(none), had_copy && !has_copy ? 0 : write.number);
    EXPECT_EQ(ledger.kept(), copy);
  }
}

}  // namespace
}  // namespace regent::sim
