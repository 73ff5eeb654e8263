// What a member concludes from the reports of the others. E is one second.
#include "server/healing/health/member_reports.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>
#include <vector>

#include "tests/sim/scheduler.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr raft::NodeId kObserver{1}, kOther{2}, kSilent{3};

class RecordingTransport final : public Transport {
 public:
  void Send(std::vector<raft::Message>) override {}
  bool Tell(raft::NodeId to, PeerNote note) override {
    told.emplace_back(to, std::get<MemberReport>(std::move(note)));
    return true;
  }
  std::optional<MonotonicTime> ConnectedSince(raft::NodeId) const override {
    return connects ? std::optional(MonotonicTime()) : std::nullopt;
  }
  std::optional<uint8_t> CommandFormatOf(raft::NodeId) const override { return std::nullopt; }

  std::vector<std::pair<raft::NodeId, MemberReport>> told;
  bool connects = true;
};

class MemberReportsTest : public ::testing::Test {
 protected:
  MemberReportsTest() {
    options_.member_id = kObserver.value;
    own_.report = {.leader = kObserver, .last_term = {4}, .last_index = {100}, .applied = {100}};
    own_.committed = {.index = {100}, .term = {4}};
    other_ = own_.report;
    reports_.emplace(*loop_, transport_, options_, [this] { return own_; });
    reports_->Tick(configuration_);
  }
  // The other member reports once per second, if it `reports`.
  void Pass(Duration time, bool reports = true) {
    for (Duration passed{0}; passed < time; passed += milliseconds(100)) {
      scheduler_.RunFor(milliseconds(100));
      if (reports && ++ticks_ % 10 == 0) reports_->OnReport(kOther, other_);
      reports_->Tick(configuration_);
    }
  }
  MemberReports::Judgement Other() { return reports_->Judge(kOther); }

  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("raft");
  RecordingTransport transport_;
  NodeOptions options_;
  raft::Configuration configuration_{.voters = {kObserver, kOther, kSilent}};
  MemberReports::Own own_;
  MemberReport other_;
  std::optional<MemberReports> reports_;
  int ticks_ = 0;
};

TEST_F(MemberReportsTest, AMemberIsAbleReadyAndThenSilentAndLost) {
  Pass(seconds(2));
  EXPECT_TRUE(Other().able);
  EXPECT_EQ(Other().state, MemberState::kSettling);
  Pass(seconds(6));
  EXPECT_EQ(Other().state, MemberState::kReady);
  Pass(milliseconds(2500), false);
  EXPECT_TRUE(Other().able) << "two lost reports are no failure";
  Pass(seconds(1), false);
  EXPECT_FALSE(Other().able);
  EXPECT_EQ(Other().state, MemberState::kUnreachable);
  Pass(seconds(6), false);
  EXPECT_FALSE(Other().lost);
  Pass(seconds(1), false);
  EXPECT_TRUE(Other().lost);
}

TEST_F(MemberReportsTest, EntriesStayInMemoryForARebootButNotForADeadMachine) {
  configuration_.voters = {kObserver, kOther};
  Pass(seconds(2));
  own_.report.last_index = own_.report.applied = own_.committed.index = {500};
  Pass(std::chrono::minutes(9), false);
  EXPECT_EQ(reports_->ShortestLog().value, 100U);
  Pass(std::chrono::minutes(2), false);
  EXPECT_EQ(reports_->ShortestLog().value, 500U);
  Pass(seconds(2));
  EXPECT_EQ(reports_->ShortestLog().value, 100U);
}

TEST_F(MemberReportsTest, EveryOtherMemberGetsAReportPerSecond) {
  Pass(seconds(10));
  std::map<raft::NodeId, int> counts;
  for (auto [to, report] : transport_.told) {
    ++counts[to];
    report.details = {};
    EXPECT_EQ(report, own_.report);
  }
  EXPECT_EQ(counts, (std::map<raft::NodeId, int>{{kOther, counts[kOther]}, {kSilent, counts[kOther]}}));
  EXPECT_GE(counts[kOther], 10);
  EXPECT_LE(counts[kOther], 12);
}

TEST_F(MemberReportsTest, AMemberThatIsFarBehindIsNotAble) {
  Pass(seconds(8));
  for (int i = 0; i < 100; ++i) {  // it acknowledges everything two seconds late
    own_.committed.index.value += 1000;
    own_.report.last_index = own_.committed.index;
    other_.last_index.value = own_.committed.index.value - std::min<uint64_t>(i, 20) * 1000;
    Pass(milliseconds(100));
    ASSERT_TRUE(Other().able) << i;
  }
  for (int i = 0; i < 60; ++i) {  // now its disk hangs
    own_.committed.index.value += 1;
    Pass(milliseconds(100));
  }
  EXPECT_FALSE(Other().able);
  EXPECT_EQ(Other().state, MemberState::kCatchingUp);
  EXPECT_GT(Other().behind, 19'000u);
}

TEST_F(MemberReportsTest, WritesBetweenTwoReportsDoNotPutAMemberBehind) {
  Pass(seconds(8));
  own_.committed.index.value += 4;
  Pass(milliseconds(500));
  EXPECT_EQ(Other().behind, 0u);
  Pass(seconds(4), false);
  EXPECT_EQ(Other().behind, 4u);
}

TEST_F(MemberReportsTest, AMemberThatReportsButAcceptsNoConnectionIsNotCatchingUp) {
  other_.last_index = {};
  Pass(seconds(8));
  transport_.connects = false;
  Pass(seconds(2));
  EXPECT_EQ(Other().state, MemberState::kCatchingUp);
  Pass(seconds(2));
  EXPECT_EQ(Other().state, MemberState::kUnreachable);
}

TEST_F(MemberReportsTest, ALeaderThatIsNotInTheConfigurationGetsReports) {
  own_.report.leader = {9};
  Pass(seconds(2));
  EXPECT_EQ(transport_.told.back().first, own_.report.leader);
}

// Its log is long enough, but its last entries were never committed.
TEST_F(MemberReportsTest, AMemberWithEntriesOfALostLeaderIsNotInSync) {
  other_.last_term = {3};
  other_.last_index = {900};
  Pass(seconds(8));
  EXPECT_EQ(Other().state, MemberState::kCatchingUp);
}

TEST_F(MemberReportsTest, AMemberThatFollowsAnotherLeaderIsNotAbleOnceAnElectionIsOver) {
  Pass(seconds(8));
  own_.report.leader = kOther;
  Pass(milliseconds(2500));
  EXPECT_TRUE(Other().able);
  Pass(seconds(1));
  EXPECT_FALSE(Other().able);
  own_.report.leader = raft::kNobody;
  Pass(seconds(10));
  EXPECT_TRUE(Other().able) << "without a leader, there is none to follow";
}

TEST_F(MemberReportsTest, AFullDiskAndAStopAreNotAble) {
  other_.has_space = false;
  Pass(seconds(2));
  EXPECT_EQ(Other().state, MemberState::kDiskFull);
  EXPECT_FALSE(Other().able);
  other_.stopping = true;
  Pass(seconds(2));
  EXPECT_EQ(Other().state, MemberState::kStopping);
}

// Otherwise a new leader, which hears of the stop and is asked by a second member at once, lets both stop.
TEST_F(MemberReportsTest, AMemberThatAnnouncesItsStopIsNotAbleAtOnce) {
  Pass(seconds(8));
  ASSERT_TRUE(Other().able);
  other_.stopping = true;
  reports_->OnReport(kOther, other_);
  EXPECT_FALSE(Other().able);
}

TEST_F(MemberReportsTest, TimeAsleepIsNotSilence) {
  Pass(seconds(8));
  loop_->Stall(std::chrono::hours(1));
  scheduler_.RunFor(std::chrono::hours(1));
  Pass(milliseconds(500), false);
  EXPECT_TRUE(Other().able);
  EXPECT_TRUE(Other().ready);
}

// It hears from the others what is committed, although its own leader does not reach it.
TEST_F(MemberReportsTest, AMemberJudgesItselfByWhatTheOthersHaveApplied) {
  Pass(seconds(8));
  EXPECT_TRUE(reports_->Judge(kObserver).ready);
  other_.last_index = other_.applied = {500};
  Pass(seconds(5));
  EXPECT_EQ(reports_->Judge(kObserver).state, MemberState::kCatchingUp);
  EXPECT_TRUE(Other().able);
}

TEST_F(MemberReportsTest, AMemberThatHasJustStartedLearnsWhatItMissed) {
  EXPECT_TRUE(reports_->Judge(kObserver).able);
  other_.last_index = other_.applied = {500};
  reports_->OnReport(kOther, other_);
  Pass(milliseconds(100));
  EXPECT_EQ(reports_->Judge(kObserver).state, MemberState::kCatchingUp);
  EXPECT_TRUE(Other().able);
  own_.report.last_index = {500};
  Pass(milliseconds(100));
  EXPECT_TRUE(reports_->Judge(kObserver).able);
}

}  // namespace
}  // namespace regent::server
