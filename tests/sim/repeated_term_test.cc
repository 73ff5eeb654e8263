// Two histories that have used the same Raft term meet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
    site_.CheckCopies();
    EXPECT_EQ(site_.verdict().what(), "");
    const server::ClusterStatus status = site_.StatusOf(site_.leader()).value_or(server::ClusterStatus());
    EXPECT_EQ(status.incidents.size(), count);
    for (const api::IncidentRequest& incident : status.incidents)
      EXPECT_EQ(incident.kind, api::IncidentRequest::Kind::kLoss);
  }

 private:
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

TEST_F(RepeatedTerm, NothingIsLostIfTheImagesHaveWrittenNothing) {
  RunFirstHistory(seconds(60));
  site_.clients().SetPaused(true);
  site_.RunFor(seconds(10));
  RunSecondHistory(seconds(8));
  ReturnAndExpectLosses(0);
  site_.clients().SetPaused(false);
  EXPECT_EQ(site_.FindContradiction(), "");
}

}  // namespace
}  // namespace regent::sim
