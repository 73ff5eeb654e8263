// Members return with writes that the cluster has lost, because the disks of a quorum went back in time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/found_faults.h"

namespace regent::sim {
namespace {

using std::chrono::seconds;

class LostWrites : public FoundFaults {
 protected:
  void TakeImagesOfTwoVoters() {
    site_.ExpectHistories();
    images_ = TakeImagesOfMembers();
    images_.resize(2);
    site_.RunFor(seconds(30));
  }
  void RunOnlyTheImages() {
    for (Installation* machine : site_.all()) machine->SwitchOff();
    RollBack(images_);
    site_.RunFor(seconds(5));
  }

 private:
  Images images_;
};

TEST_F(LostWrites, AComparisonLeavesOutTheMembersThatHaveThem) {
  Build(1);
  ASSERT_TRUE(site_.Command(site_.leader(), "/set?standbys=1").has_value());
  site_.RunFor(seconds(30));
  TakeImagesOfTwoVoters();
  for (Installation* machine : site_.all()) {
    machine->traits().adjust = [](server::NodeOptions& options) {
      options.comparison.healing_interval = std::chrono::milliseconds(100);
    };
  }
  RunOnlyTheImages();
  site_.clients().SetPaused(true);
  site_.RunFor(seconds(30));
  // All start together, so the next leader asks for hashes before it has recorded the loss.
  for (Installation* machine : site_.all()) machine->SwitchOff();
  for (Installation* machine : site_.all()) machine->SwitchOn();
  site_.RunFor(seconds(10));
  site_.clients().SetPaused(false);
  EXPECT_EQ(FindLastingFlaw(), "");
  EXPECT_THAT(site_.StatusOf(site_.leader()).value_or(server::ClusterStatus()).incidents,
              ::testing::AllOf(
                  ::testing::SizeIs(2),
                  ::testing::Each(::testing::Field(&api::IncidentRequest::kind, api::IncidentRequest::Kind::kLoss))));
}

TEST_F(LostWrites, IfOneOfThemTurnedHealingOffTheMemberEndsWithAdvice) {
  Build(0);
  Installation& absent = *site_.InOrder()[2];
  TakeImagesOfTwoVoters();
  ASSERT_TRUE(site_.Command(site_.leader(), "/set?healing=off").has_value());
  site_.RunFor(seconds(60));  // until the store has the setting on disk
  RunOnlyTheImages();
  absent.SwitchOn();
  site_.RunFor(seconds(20));
  EXPECT_THAT(absent.last_error(), ::testing::HasSubstr("regent join --move-data-aside"));
}

}  // namespace
}  // namespace regent::sim
