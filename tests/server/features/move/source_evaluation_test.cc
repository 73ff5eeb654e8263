#include "server/features/move/source_evaluation.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "server/features/move/describe_move.h"
#include "server/features/move/direct_renewals.h"
#include "server/features/move/step_texts.h"
#include "storage/disk/formats.h"
#include "storage/state/move_commands.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using storage::MovePhase;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class SourceEvaluationTest : public ::testing::Test {
 protected:
  static constexpr int64_t kNow = 1'000'000'000, kDay = 86'400;

  SourceEvaluationTest() {
    std::vector<api::Member> members;
    for (uint64_t id = 1; id <= 3; ++id) members.push_back({.id = id, .client_urls = {"url" + std::to_string(id)}});
    for (const api::Member& member : members) {
      survey_.urls.push_back({.url = member.client_urls[0],
                              .status = {.cluster_id = 7, .member_id = member.id, .version = "3.5.21"},
                              .members = members});
    }
  }

  SourceEvaluation Evaluation() const { return EvaluateSource(survey_, record_, kNow); }
  SourceFacts Facts() const { return Evaluation().facts.value_or(SourceFacts()); }
  // "!" marks a warning, and "#" what stops the next step.
  std::vector<std::string> Findings() const {
    std::vector<std::string> names;
    for (const storage::SourceFinding& finding : Evaluation().findings)
      names.push_back(finding.name + (finding.warns ? "!" : "") + (finding.stops ? "#" : ""));
    return names;
  }
  SurveyedMember& member() { return survey_.member.has_value() ? *survey_.member : survey_.member.emplace(); }
  void AddFence(uint32_t fence) { member().alarms.push_back({record_.FenceId(fence), api::AlarmType::kCorrupt}); }

  storage::MoveRecord record_{.state = {MovePhase::kFollowing, 2}, .salt = 9, .source = {.cluster_id = 7}};
  SourceSurvey survey_{.copied_revision = 5, .member = SurveyedMember{.url = "url1", .contents = {.revision = 5}}};
};

TEST_F(SourceEvaluationTest, AnUnknownSourceIsNotGood) {
  EXPECT_THAT(Findings(), IsEmpty());
  survey_ = {};
  EXPECT_THAT(Findings(), ElementsAre("unreachable!#", "fence!"));
  survey_.lifted_fence = 2;
  survey_.urls = {{.url = "url1", .error = "refused", .is_listening = true}};
  EXPECT_THAT(Findings(), ElementsAre("refuses!#", "unreachable!#"));
}

TEST_F(SourceEvaluationTest, TheUrlsMustShowAMajorityOfOneCluster) {
  survey_.urls[2].error = "down";
  EXPECT_THAT(Findings(), ElementsAre("silent!"));
  survey_.urls.pop_back();
  EXPECT_THAT(Findings(), ElementsAre("members!"));
  survey_.urls[1].members.pop_back();
  EXPECT_THAT(Findings(), ElementsAre("split!#"));
  survey_.urls[1] = survey_.urls[0];
  EXPECT_THAT(Findings(), ElementsAre("split!#"));
  EXPECT_TRUE(Facts().may_lack_writes);
  survey_.urls.pop_back();
  survey_.urls[0].url = "balancer";
  EXPECT_THAT(Findings(), ElementsAre("address", "members!#"));
}

TEST_F(SourceEvaluationTest, ASourceBehindTheCopyStaysFenced) {
  AddFence(2);
  const auto step = [this] { return NextMoveStep({.state = record_.state, .survey = Evaluation().facts}).kind; };
  EXPECT_EQ(step(), MoveStep::Kind::kLift);
  member().contents.revision = 4;
  EXPECT_EQ(step(), MoveStep::Kind::kNothing);
  EXPECT_THAT(Findings(), ElementsAre("fence!#"));
}

TEST_F(SourceEvaluationTest, AnotherFenceOrOneWithoutEffectEndsASwitch) {
  record_.state.phase = MovePhase::kHolding;
  AddFence(2);
  EXPECT_FALSE(Facts().has_obstacle);
  member().takes_writes = true;
  EXPECT_THAT(Findings(), ElementsAre("no_fence!#"));
  member().takes_writes = false;
  member().alarms.push_back({1, api::AlarmType::kCorrupt});
  EXPECT_THAT(Findings(), ElementsAre("alarm!#"));
}

TEST_F(SourceEvaluationTest, AfterTheSwitchOnlyAnEtcdThatListensIsAWarning) {
  record_.state.phase = MovePhase::kServing;
  survey_ = {.urls = {{.url = "url1", .error = "refused"}}};
  EXPECT_THAT(Findings(), ElementsAre("stopped"));
  survey_.urls[0].is_listening = true;
  EXPECT_THAT(Findings(), ElementsAre("refuses!"));
}

TEST_F(SourceEvaluationTest, ACertificateIsNamedAMonthAhead) {
  survey_.certificate_ends = kNow + 31 * kDay;
  EXPECT_THAT(Findings(), IsEmpty());
  survey_.certificate_ends = kNow + 29 * kDay;
  EXPECT_THAT(Findings(), ElementsAre("expires!"));
  survey_.certificate_ends = kNow;
  EXPECT_THAT(Findings(), ElementsAre("expired!#"));
}

TEST_F(SourceEvaluationTest, FindingsNeedTheirFormatAndHoldInOneState) {
  const auto format = [this] {
    return storage::FormatOfMove(
        storage::MoveCommand(storage::MoveKind::kEvidence, {}, 0, EncodeMoveEvidence(record_.evidence)));
  };
  EXPECT_EQ(format(), storage::kMoveFormat);
  survey_.direct_leases = {{10, {"private"}}};
  record_.evidence = {.evaluated = record_.state, .findings = Evaluation().findings, .voters = {{"a", {"url"}}}};
  EXPECT_EQ(format(), storage::kFindingsFormat);
  storage::MoveRecord read{.state = record_.state};
  ASSERT_TRUE(ParseMoveRow(storage::kMoveEvidenceRow, EncodeMoveEvidence(record_.evidence), read));
  EXPECT_EQ(read.evidence, record_.evidence);
  EXPECT_THAT(MoveJson(read, KeyNames::kShown), HasSubstr("private"));
  EXPECT_THAT(MoveJson(read, KeyNames::kHidden), ::testing::Not(HasSubstr("private")));
  read.state.phase = MovePhase::kServing;
  EXPECT_THAT(MoveJson(read, KeyNames::kShown), HasSubstr(R"("findings":null)"));
}

TEST(WayBackText, NamesOfMembersStayText) {
  const storage::MoveRecord move{.evidence = {.voters = {{"a; reboot\x1b", {"http://a:1"}}}}};
  EXPECT_THAT(WayBackText(move, 1, false, "my file"), HasSubstr(R"('my file' --name=$'a; reboot\x1b')"));
}

// etcd renews a lease of 10 s, and is asked every two seconds.
class DirectRenewalsTest : public ::testing::Test {
 protected:
  static constexpr api::LeaseId kLease{1};

  void Sample(int times = 1) {
    for (; times > 0; --times) {
      now_ += seconds(2);
      renewals_.OnSample(kLease, {term_, (ends_ - now_) / seconds(1), ttl_}, now_, now_ + milliseconds(1));
      renewals_.OnRound(now_, now_ + milliseconds(1));
    }
  }
  void Renew() { ends_ = now_ + seconds(ttl_ + 1); }

  DirectRenewals renewals_;
  MonotonicTime now_, ends_ = now_ + seconds(10);
  uint64_t term_ = 2;
  int64_t ttl_ = 10;
};

TEST_F(DirectRenewalsTest, ALeaseIsDirectUntilAMemberRenewsItOrItEnds) {
  Sample(2);
  EXPECT_THAT(renewals_.Suspects(), IsEmpty());
  Renew();
  Sample();
  EXPECT_TRUE(renewals_.IsUndecided(now_ + seconds(1)));
  Sample(2);
  EXPECT_THAT(renewals_.Direct(), ElementsAre(kLease));
  Renew();
  renewals_.OnForwarded(kLease, now_ + seconds(1));
  Sample(3);
  EXPECT_THAT(renewals_.Suspects(), IsEmpty());
  Renew();
  Sample(3);
  EXPECT_THAT(renewals_.Direct(), ElementsAre(kLease));
  Sample(3);
  EXPECT_THAT(renewals_.Suspects(), IsEmpty());
}

TEST_F(DirectRenewalsTest, OnlyASecondRenewalIsRememberedForGood) {
  ttl_ = 1000;
  for (const size_t remembered : {0, 1}) {
    ends_ = std::max(ends_, now_ + seconds(500));
    Sample();
    Renew();
    Sample(3);
    EXPECT_THAT(renewals_.Direct(), ElementsAre(kLease));
    Sample(40);
    EXPECT_EQ(renewals_.Direct().size(), remembered);
  }
}

TEST_F(DirectRenewalsTest, AnElectionIsNoRenewalAndBeginsTheWatchAgain) {
  Sample(3);
  EXPECT_TRUE(renewals_.Covers(seconds(3)));
  Renew();
  Sample();  // by a follower that has not applied the new term
  ++term_;
  Sample(2);
  EXPECT_THAT(renewals_.Suspects(), IsEmpty());
  EXPECT_FALSE(renewals_.Covers(seconds(3)));
}

}  // namespace
}  // namespace regent::server
