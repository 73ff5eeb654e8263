// The duties of a leader start and stop with its leadership.
#include "server/core/membership/leadership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace regent::server {
namespace {

class LeadershipTest : public ::testing::Test {
 protected:
  void AddDuty(const std::string& name) {
    leadership_.Add({.start =
                         [this, name](raft::Term term) {
                           EXPECT_TRUE(leadership_.leads());
                           calls_.push_back("start " + name + " in " + std::to_string(term.value));
                         },
                     .stop =
                         [this, name] {
                           EXPECT_FALSE(leadership_.leads());
                           calls_.push_back("stop " + name);
                         }});
  }

  Leadership leadership_;
  std::vector<std::string> calls_;
};

TEST_F(LeadershipTest, DutiesStartInOrderAndStopInTheReverseOrder) {
  AddDuty("a");
  AddDuty("b");
  EXPECT_FALSE(leadership_.leads());
  leadership_.Begin({3});
  EXPECT_TRUE(leadership_.leads());
  leadership_.End();
  EXPECT_FALSE(leadership_.leads());
  EXPECT_THAT(calls_, ::testing::ElementsAre("start a in 3", "start b in 3", "stop b", "stop a"));
}

// A leader sends snapshots before it has applied an entry of its term.
TEST_F(LeadershipTest, ADutyStopsEvenIfItHasNotStarted) {
  AddDuty("a");
  leadership_.End();
  leadership_.Begin({4});
  EXPECT_THAT(calls_, ::testing::ElementsAre("stop a", "start a in 4"));
}

TEST_F(LeadershipTest, ADutyNeedsNeitherFunction) {
  leadership_.Add({});
  AddDuty("a");
  leadership_.Begin({1});
  leadership_.End();
  EXPECT_THAT(calls_, ::testing::ElementsAre("start a in 1", "stop a"));
}

}  // namespace
}  // namespace regent::server
