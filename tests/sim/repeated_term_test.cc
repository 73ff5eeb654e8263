// Two histories that have used the same Raft term meet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "storage/disk/formats.h"
#include "tests/sim/found_faults.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

// The images are taken while all machines are off, so both histories begin the same term at the same index.
class RepeatedTerm : public FoundFaults {
 protected:
  void RunFirstHistory(Duration duration) {
    site_.ExpectHistories();
    Build(0);
    for (Installation* machine : site_.all()) machine->SwitchOff();
    images_ = TakeImagesOfMembers();
    present_ = images_.back().first;
    images_.pop_back();
    for (Installation* machine : site_.all()) machine->SwitchOn();
    site_.RunFor(duration);
  }
  void RunSecondHistory(Duration duration) {
    present_->SwitchOff();
    RollBack(images_);
    site_.RunFor(duration);
    EXPECT_TRUE(site_.had_two_leaders());
  }
  Installation& AwaitLeaderAfter(uint64_t term) {
    for (int i = 0; i < 1000; ++i) {
      site_.RunFor(std::chrono::milliseconds(10));
      for (Installation* machine : site_.all()) {
        if (machine->node() != nullptr && machine->node()->led_term() > term) return *machine;
      }
    }
    ADD_FAILURE() << "no leader";
    return *present_;
  }
  void ReturnAndExpectLosses(size_t count) {
    present_->SwitchOn();
    EXPECT_EQ(FindLastingFlaw(), "");
    EXPECT_FALSE(site_.has_lookalike_histories());
    site_.CheckCopies();
    EXPECT_EQ(site_.verdict().what(), "");
    const server::ClusterStatus status = site_.StatusOf(site_.leader()).value_or(server::ClusterStatus());
    EXPECT_EQ(status.incidents.size(), count);
    for (const api::IncidentRequest& incident : status.incidents)
      EXPECT_EQ(incident.kind, api::IncidentRequest::Kind::kLoss);
  }

  Images images_;
  Installation* present_ = nullptr;
};

TEST_F(RepeatedTerm, AVoterWithAShorterLogKeepsItsWrites) {
  RunFirstHistory(seconds(20));
  RunSecondHistory(seconds(120));
  ReturnAndExpectLosses(1);
}

TEST_F(RepeatedTerm, AVoterWithALongerLogKeepsItsWrites) {
  RunFirstHistory(seconds(50));
  RunSecondHistory(seconds(15));
  ReturnAndExpectLosses(1);
}

TEST_F(RepeatedTerm, AVoterWithALaterTermTellsOfTheConflict) {
  RunFirstHistory(seconds(60));
  RestartLeader();
  site_.RunFor(seconds(10));
  RunSecondHistory(seconds(15));
  site_.clients().SetPaused(true);  // so the log never reaches the index that the voter reports at first
  ReturnAndExpectLosses(1);
}

// The voter crashes before it records what it has applied. Its log has the later term, so it wins an election when it returns.
TEST_F(RepeatedTerm, ALeaderThatContradictsCommittedEntriesIsReplaced) {
  RunFirstHistory(seconds(0));
  Installation& first = AwaitLeaderAfter(0);
  const uint64_t term = first.node()->led_term();
  first.Kill();
  AwaitLeaderAfter(term);
  site_.RunFor(std::chrono::milliseconds(50));
  RunSecondHistory(seconds(15));
  site_.InOrder()[0]->SwitchOff();
  site_.InOrder()[2]->SwitchOn();
  site_.RunFor(seconds(10));
  site_.InOrder()[0]->SwitchOn();
  ReturnAndExpectLosses(1);
}

TEST_F(RepeatedTerm, WithHealingOffAContradictedMemberEndsAndSaysWhy) {
  site_.ExpectHistories();
  Build(0);
  ASSERT_TRUE(site_.Command(site_.leader(), "/set?healing=off", seconds(5)).has_value());
  site_.RunFor(seconds(5));
  images_ = TakeImagesOfMembers();
  present_ = images_.back().first;
  images_.pop_back();
  site_.RunFor(seconds(5));
  present_->SwitchOff();
  RollBack(images_);
  site_.RunFor(seconds(8));
  std::string reason;
  const auto before =
      std::exchange(present_->on_exit, [&reason](const server::Ending& ending) { reason = ending.reason; });
  present_->SwitchOn();
  site_.RunFor(seconds(10));
  present_->on_exit = before;
  EXPECT_THAT(reason, ::testing::HasSubstr("the leader has other entries than this member has committed"));
}

TEST_F(RepeatedTerm, NothingIsLostIfTheImagesHaveWrittenNothing) {
  RunFirstHistory(seconds(60));
  site_.clients().SetPaused(true);
  site_.RunFor(seconds(10));
  RunSecondHistory(seconds(8));
  ReturnAndExpectLosses(0);
  site_.clients().SetPaused(false);
  EXPECT_EQ(site_.FindContradiction(), "");
}

// The limit in docs/reference/limits.md: while a cluster is held at a format without fingerprints, the two logs look alike.
class RepeatedTermBeforeUpgrade : public RepeatedTerm {
 protected:
  void SetUp() override {
    site_.prepare = [](Installation& machine) {
      machine.traits().command_format = storage::kFingerprintsFormat - 1;
      machine.traits().adjust = [](server::NodeOptions& options) { options.comparison.healing_interval = seconds(30); };
    };
  }
  // Returns a write that only the first history has.
  uint64_t RunBothHistories(Duration second) {
    RunFirstHistory(seconds(20));
    EXPECT_FALSE(site_.has_lookalike_histories());
    const uint64_t write = *std::next(site_.clients().ledger().kept().rbegin(), 10);
    RunSecondHistory(second);
    EXPECT_TRUE(site_.has_lookalike_histories());
    return write;
  }
  static bool Serves(Installation& member, uint64_t write) {
    return member.node() != nullptr && member.node()->ready() &&
           Ledger::MissingIn(*member.process()->storage()->state_machine->view(), {write}).empty();
  }
  static bool HasOnDisk(Installation& machine, uint64_t write) {
    Ledger::Numbers found;
    Ledger::FindWrites(machine.disks(), found);
    return found.contains(write);
  }
  server::ClusterStatus status() { return site_.StatusOf(*images_[0].first).value_or(server::ClusterStatus()); }
};

TEST_F(RepeatedTermBeforeUpgrade, AMemberServesOtherDataUntilAComparisonReplacesIt) {
  const uint64_t write = RunBothHistories(seconds(40));
  present_->SwitchOn();
  site_.RunFor(seconds(5));
  EXPECT_TRUE(Serves(*present_, write));
  EXPECT_FALSE(Serves(*images_[0].first, write));
  site_.RunFor(seconds(30));
  EXPECT_EQ(FindLastingFlaw(), "");
  EXPECT_FALSE(Serves(*present_, write));
  EXPECT_TRUE(HasOnDisk(*present_, write));
  EXPECT_EQ(status().incidents.size(), 1U);
}

TEST_F(RepeatedTermBeforeUpgrade, DifferentDataWithoutAMajorityRaisesTheAlarmCorrupt) {
  RunBothHistories(seconds(40));
  present_->SwitchOn();
  site_.RunFor(seconds(5));
  images_[1].first->SwitchOff();
  site_.RunFor(seconds(70));
  EXPECT_THAT(status().alarms,
              ::testing::Contains(::testing::Field(&api::AlarmMember::alarm, api::AlarmType::kCorrupt)));
}

TEST_F(RepeatedTermBeforeUpgrade, ASnapshotReplacesTheOtherHistoryWithoutAWarning) {
  const uint64_t write = RunBothHistories(seconds(300));  // until any leader has released the log of that time
  EXPECT_TRUE(HasOnDisk(*present_, write));
  present_->SwitchOn();
  site_.RunFor(seconds(60));
  EXPECT_EQ(FindLastingFlaw(), "");
  EXPECT_FALSE(HasOnDisk(*present_, write));
  EXPECT_THAT(status().incidents, ::testing::IsEmpty());
}

TEST_F(RepeatedTermBeforeUpgrade, NoLimitAppliesIfTheFirstHistoryIsGone) {
  RunFirstHistory(seconds(20));
  site_.Destroy(*present_, [this] { present_->Erase(Disks::Which::kData); });
  RunSecondHistory(seconds(15));
  EXPECT_FALSE(site_.has_lookalike_histories());
}

}  // namespace
}  // namespace regent::sim
