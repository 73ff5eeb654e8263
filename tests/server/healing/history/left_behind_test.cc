// A member whose cluster continued without it: when it gives its data up, and when it keeps them. E is one second.
#include "server/healing/history/left_behind.h"

#include <gtest/gtest.h>

#include "tests/sim/scheduler.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LeftBehindTest : public ::testing::Test {
 protected:
  LeftBehindTest() {
    options_.on_event = [this](const NodeEvent& event) {
      EXPECT_EQ(std::get<WasLeftBehind>(event).by, raft::NodeId{7});
      ++given_up_;
    };
  }
  // It is refused every half second.
  void Pass(Duration time, bool has_leader) {
    for (Duration passed{0}; passed < time; passed += milliseconds(100)) {
      scheduler_.RunFor(milliseconds(100));
      if (passed % milliseconds(500) == Duration::zero()) {
        member_->OnRefused({.by = {7}, .continued_from = {.term = {5}, .index = {100}}});
      }
      member_->Tick(has_leader, log_);
    }
  }

  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("raft");
  NodeOptions options_;
  std::optional<LeftBehind> member_{std::in_place, *loop_, options_};
  raft::LogEnd log_{.term = {5}, .index = {100}};
  int given_up_ = 0;
};

TEST_F(LeftBehindTest, AfterAStartItReturnsBeforeLostVotersCanElectALeader) {
  Pass(milliseconds(900), false);
  EXPECT_EQ(given_up_, 1);
}

TEST_F(LeftBehindTest, WithoutNewerDataItReturnsAfterTenTimeoutsWithoutALeader) {
  Pass(milliseconds(100), true);
  Pass(seconds(9), false);
  EXPECT_EQ(given_up_, 0);
  Pass(seconds(2), false);
  EXPECT_GE(given_up_, 1);
}

TEST_F(LeftBehindTest, AMemberOfAHealthyClusterIgnoresTheRefusals) {
  Pass(seconds(60), true);
  Pass(seconds(9), false);  // an election
  Pass(seconds(1), true);
  Pass(seconds(9), false);
  EXPECT_EQ(given_up_, 0);
}

TEST_F(LeftBehindTest, ItKnowsWhoContinuedUntilItHasALeader) {
  EXPECT_EQ(member_->continued_by(), raft::kNobody);
  Pass(seconds(1), false);
  EXPECT_EQ(member_->continued_by(), raft::NodeId{7});
  member_->Tick(true, log_);
  EXPECT_EQ(member_->continued_by(), raft::kNobody);
}

TEST_F(LeftBehindTest, NewerDataIsKept) {
  for (const raft::LogEnd newer :
       {raft::LogEnd{.term = {5}, .index = {101}}, raft::LogEnd{.term = {6}, .index = {90}}}) {
    log_ = newer;
    Pass(seconds(60), false);
    EXPECT_EQ(given_up_, 0);
  }
  log_ = {.term = {4}, .index = {500}};
  Pass(seconds(61), false);
  EXPECT_GE(given_up_, 1) << "a longer log of an earlier term contains no committed entry that the others lack";
}

}  // namespace
}  // namespace regent::server
