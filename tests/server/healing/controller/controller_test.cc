// When the controller changes the voters. healing_test.cc shows the same with whole members. E is one second.
#include "server/healing/controller/controller.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "server/healing/placement/availability.h"
#include "tests/sim/scheduler.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class ControllerTest : public ::testing::Test {
 protected:
  // Three voters and a standby, all healthy.
  ControllerTest() {
    for (uint64_t id = 1; id <= 4; ++id) {
      view_.members.push_back({.id = {id}, .votes = id < 4, .started = true, .able = true, .ready = true});
      members_.push_back({.id = id, .name = "m" + std::to_string(id), .is_learner = id == 4, .incarnation = id});
    }
    view_.leader = {1};
    Pass(seconds(12));  // the start counts as a change by a client
  }

  Controller::Observation Observe() const {
    return {.view = view_,
            .tolerance = FailureTolerance(view_),
            .healing = healing_,
            .leads = leads_,
            .settled = settled_,
            .members = std::make_shared<const std::vector<api::Member>>(members_),
            .changes = std::make_shared<const std::vector<api::VotersRequest>>(changes_)};
  }
  // Every proposal succeeds at once.
  bool Propose(const api::VotersRequest& voters) {
    proposed_.push_back(voters.ids);
    changes_.insert(changes_.begin(), voters);
    changes_.front().unix_seconds = static_cast<int64_t>(proposed_.size());
    for (MemberView& member : view_.members) {
      member.votes = std::count(voters.ids.begin(), voters.ids.end(), member.id.value) > 0;
    }
    return true;
  }
  void Pass(Duration time) {
    for (Duration passed{0}; passed < time; passed += milliseconds(100)) {
      scheduler_.RunFor(milliseconds(100));
      controller_.Tick();
    }
  }
  MemberView& Member(uint64_t id) { return view_.members[id - 1]; }
  void Lose(uint64_t id) { Member(id).able = Member(id).ready = false, Member(id).lost = true; }
  void Recover(uint64_t id) { Member(id).able = Member(id).ready = true, Member(id).lost = false; }

  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("raft");
  NodeOptions options_;
  VotersView view_;
  std::vector<api::Member> members_;
  std::vector<api::VotersRequest> changes_;
  bool healing_ = true, leads_ = true, settled_ = true;
  std::vector<std::vector<uint64_t>> proposed_;
  std::vector<uint64_t> removed_;
  Controller controller_{*loop_,
                         options_,
                         [this] { return Observe(); },
                         {.propose = [this](const api::VotersRequest& voters, bool) { return Propose(voters); },
                          .remove = [this](uint64_t id) { removed_.push_back(id); }}};
};

TEST_F(ControllerTest, ALostVoterIsReplacedWithinASecond) {
  Pass(minutes(1));
  EXPECT_THAT(proposed_, IsEmpty()) << "no change without a reason";
  Lose(2);
  EXPECT_EQ(controller_.MakePlan().why, "m4 replaces m2 (lost)");
  EXPECT_EQ(controller_.MakePlan().blocked_by, "");
  Pass(seconds(1));
  EXPECT_THAT(proposed_, ElementsAre(ElementsAre(1, 3, 4)));
  Recover(2);
  Pass(minutes(20));
  EXPECT_THAT(proposed_, SizeIs(1)) << "a member that returns stays a standby";
}

TEST_F(ControllerTest, ADrainWaitsForNewReportsOfAMajorityOfTheNewVoters) {
  Member(2).drained = true;
  Member(3).silence = Member(4).silence = minutes(1);
  Pass(seconds(3));
  EXPECT_THAT(proposed_, IsEmpty());
  Member(4).silence = milliseconds(50);
  Pass(milliseconds(100));
  EXPECT_THAT(proposed_, ElementsAre(ElementsAre(1, 3, 4)));
}

TEST_F(ControllerTest, TheRateLimitDoesNotKeepABrokenLinkBetweenVoters) {
  for (size_t changes = 1; changes <= 8; ++changes) {
    view_.broken_links = {{{Member(2).votes ? 2u : 3u}, {Member(4).votes ? 4u : 3u}}};
    Pass(seconds(10));
    EXPECT_THAT(proposed_, SizeIs(changes));
  }
}

TEST_F(ControllerTest, OnlyALeaderWithHealingOnAndNoOtherChangeActs) {
  Lose(2);
  for (bool* condition : {&healing_, &leads_, &settled_}) {
    *condition = false;
    Pass(seconds(5));
    EXPECT_THAT(proposed_, IsEmpty());
    *condition = true;
  }
  settled_ = false;
  EXPECT_THAT(controller_.MakePlan().blocked_by, HasSubstr("in progress"));
}

// After a sleep, what it knows of the others is old: it may have missed that another voter has failed.
TEST_F(ControllerTest, ALeaderThatWakesUpListensBeforeItChangesTheVoters) {
  scheduler_.RunFor(seconds(4));
  Member(2).drained = true;
  Pass(seconds(2));
  EXPECT_THAT(proposed_, IsEmpty());
  EXPECT_EQ(controller_.MakePlan().blocked_by, "the leader has just woken up");
  Pass(seconds(3));
  EXPECT_THAT(proposed_, ElementsAre(ElementsAre(1, 3, 4)));
}

TEST_F(ControllerTest, NothingChangesWithoutAQuorum) {
  Lose(2);
  Lose(3);
  Pass(minutes(1));
  EXPECT_THAT(proposed_, IsEmpty());
  EXPECT_THAT(controller_.MakePlan().voters, IsEmpty()) << "one able voter is no majority of any new set";
}

TEST_F(ControllerTest, OptimisationsWaitUntilAllVotersAreAble) {
  Member(2).slow = true;
  Member(3).able = Member(3).ready = false;  // but not lost yet
  Pass(seconds(5));
  EXPECT_THAT(proposed_, IsEmpty());
  Recover(3);
  Pass(seconds(1));
  EXPECT_THAT(proposed_, ElementsAre(ElementsAre(1, 3, 4)));
}

TEST_F(ControllerTest, AfterFiveChangesInTenMinutesOnlyRepairsAndRequestsGoOn) {
  for (int i = 0; i < 20; ++i) {  // the standby is always faster
    for (MemberView& member : view_.members) member.slow = member.votes && member.id.value != 1;
    Pass(seconds(2));
  }
  EXPECT_THAT(proposed_, SizeIs(5));
  EXPECT_THAT(controller_.MakePlan().blocked_by, HasSubstr("5 times in the last 10 minutes"));
  for (MemberView& member : view_.members) member.slow = false;
  const uint64_t drained = proposed_.back()[1];
  Member(drained).drained = true;
  Pass(seconds(1));
  EXPECT_THAT(proposed_, SizeIs(6));
  Lose(proposed_.back()[2]);
  Pass(seconds(1));
  EXPECT_THAT(proposed_, SizeIs(7));
  Recover(1);
  for (uint64_t id = 1; id <= 4; ++id) Recover(id);
  Member(drained).drained = false;
  Member(proposed_.back()[1]).slow = true;
  Pass(minutes(9));
  EXPECT_THAT(proposed_, SizeIs(7));
  Pass(minutes(2));
  EXPECT_THAT(proposed_, SizeIs(8));
}

TEST_F(ControllerTest, AClientThatChangesTheMembersGoesFirst) {
  Member(4).votes = true;  // a client has promoted the standby
  Pass(seconds(9));
  EXPECT_THAT(proposed_, IsEmpty());
  EXPECT_EQ(controller_.MakePlan().blocked_by, "a client changed the members less than 10 s ago");
  Pass(seconds(3));
  EXPECT_THAT(proposed_, ElementsAre(SizeIs(3)));
}

TEST_F(ControllerTest, TwoVotersWaitForAThirdUnlessOneIsDrained) {
  view_.members.resize(2);
  members_.resize(2);
  Pass(minutes(1));
  EXPECT_THAT(proposed_, IsEmpty());
  Member(2).drained = true;
  Pass(seconds(1));
  EXPECT_THAT(proposed_, ElementsAre(ElementsAre(1)));
}

TEST_F(ControllerTest, OnlyAStandbyThatHasNeverRunIsRemoved) {
  members_.push_back({.id = 5, .peer_urls = {"http://10.0.0.5:2380"}, .is_learner = true});
  members_.push_back({.id = 6, .peer_urls = {"http://10.0.0.6:2380"}});
  members_.push_back({.id = 7, .name = "from --initial-cluster", .is_learner = true});
  Pass(minutes(9));
  EXPECT_THAT(removed_, IsEmpty());
  Pass(minutes(2));
  EXPECT_THAT(removed_, ElementsAre(5));
  healing_ = false;
  Pass(minutes(30));
  EXPECT_THAT(removed_, ElementsAre(5));
}

// A client that replaces a member may remove the old one first. Until the new one is there, each write is on two disks.
TEST_F(ControllerTest, TwoVotersRemainForTenMinutesAfterAClientRemovedTheThird) {
  view_.members.resize(2);
  members_.resize(2);
  Pass(minutes(9));
  EXPECT_THAT(proposed_, IsEmpty());
  Pass(minutes(2));
  EXPECT_THAT(proposed_, ElementsAre(SizeIs(1)));
}

TEST_F(ControllerTest, ANewMemberThatStillCopiesTheDataIsNotRemoved) {
  view_.members.push_back({.id = {5}, .reports = true});
  members_.push_back({.id = 5, .is_learner = true});
  Pass(minutes(30));
  EXPECT_THAT(removed_, IsEmpty());
  view_.members.back().reports = false;
  Pass(minutes(11));
  EXPECT_THAT(removed_, ElementsAre(5));
}

}  // namespace
}  // namespace regent::server
