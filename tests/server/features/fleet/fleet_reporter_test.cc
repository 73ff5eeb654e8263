// When a member reports to the fleet, and what it reports, under virtual time.
#include "server/features/fleet/fleet_reporter.h"

#include <gmock/gmock.h>

#include "server/features/fleet/fleet_reader.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"
#include "tests/server/features/fleet/dated_bucket.h"
#include "tests/sim/scheduler.h"

namespace regent::server {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

class BorrowedLoop final : public StoppableLoop {
 public:
  explicit BorrowedLoop(sim::SimulatedLoop& loop) : loop_(loop) {}

  void Post(Task task) override { loop_.Post(std::move(task)); }
  TimerId PostAfter(Duration delay, Task task) override { return loop_.PostAfter(delay, std::move(task)); }
  void Cancel(TimerId timer) override { loop_.Cancel(timer); }
  MonotonicTime Now() const override { return loop_.Now(); }
  void Stop() override { loop_.Kill(); }

 private:
  sim::SimulatedLoop& loop_;
};

class FleetReporting : public ::testing::Test {
 protected:
  FleetReporting() {
    bucket_.now = [this] { return scheduler_.now().time_since_epoch() / seconds(1); };
    bucket_.before = [this](std::string_view method) { return puts_ += method == "put", outcome_; };
    const FleetOptions options{.open_bucket = [this](const BucketOptions&) { return Open(); },
                               .new_loop = [this] { return std::make_unique<BorrowedLoop>(*loop_); },
                               .complete_status = [this](ClusterStatus& status) { status.backup = backup_; }};
    features_.Add(std::make_unique<FleetReporter>(FleetReporter::Parts{
        .options = options,
        .control = control_,
        .features = features_,
        .unix_seconds = [] { return static_cast<double>(kNow); },
        .settings = [this] { return settings_; },
        .archive_place = [] { return BucketPlace{.to = "s3://b/a", .access_key_id = "i", .secret_access_key = "s"}; },
        .archive_age = [] { return std::nullopt; }}));
  }

  std::unique_ptr<storage::Bucket> Open() { return std::make_unique<DatedBucket>(bucket_); }
  // Returns the number of puts in that time.
  int Run(ClusterStatus status, Duration time) {
    control_.status = std::move(status);
    control_.status.name = name_;
    features_.OnApplied({.cluster_changed = true});
    scheduler_.RunFor(time);
    return std::exchange(puts_, 0);
  }
  FleetSite Site() {
    return ReadFleet([this] { return Open(); }, 900).value().sites.at(0);
  }
  size_t CountWarnings() { return features_.Describe(control_.status, StatusForm::kText)[0].warnings.size(); }

  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("fleet");
  FakeControl control_;
  DatedObjects bucket_;
  absl::Status outcome_;
  int puts_ = 0;
  std::string name_ = "shop-17";
  std::optional<BackupStatus> backup_;
  storage::FleetSettings settings_{.to = "s3://b/fleet"};
  FeatureList features_;
};

TEST_F(FleetReporting, WithoutTheSettingNothingRuns) {
  settings_ = {};
  EXPECT_EQ(Run(ThreeNodes(), hours(1)), 0);
  EXPECT_EQ(control_.reads, 0);
}

TEST_F(FleetReporting, AWeekLeavesOneObjectAndFewVersionsOfEachName) {
  EXPECT_NEAR(Run(ThreeNodes(), hours(7 * 24)), 7 * 288, 40);
  EXPECT_EQ(bucket_.objects.size(), 1u);
  for (const auto& [name, versions] : bucket_.versions) EXPECT_LE(3 * versions, 1000);
}

TEST_F(FleetReporting, EachChangeOfTheHealthIsReportedWithinSeconds) {
  ClusterStatus lost_spare = ThreeNodes(), catching_up = ThreeNodes();
  lost_spare.spares = {Member(9, "", MemberRole::kSpare, MemberState::kUnreachable)};
  catching_up.failure_tolerance = 0;
  for (const auto& [status, health] : {std::pair{ThreeNodes(), SiteHealth::kHealthy},
                                       {OneLost(), SiteHealth::kDegraded},
                                       {NoQuorum(), SiteHealth::kNoQuorum},
                                       {Alarmed(), SiteHealth::kAlarm},
                                       {lost_spare, SiteHealth::kDegraded},
                                       {TwoNodes(), SiteHealth::kNotHighlyAvailable},
                                       {catching_up, SiteHealth::kDegraded}}) {
    EXPECT_EQ(Run(status, seconds(12)), 1);
    EXPECT_EQ(Site().health, health);
  }
}

TEST_F(FleetReporting, TheReportOfANamesakeStaysWhileItIsRecent) {
  const SiteReport other{.cluster_id = ThreeNodes().cluster_id + 1, .health = SiteHealth::kNoQuorum};
  ASSERT_TRUE(Open()->Put(SiteReportName(name_, 1), EncodeSiteReport(other)).ok());
  Run(ThreeNodes(), std::chrono::minutes(12));
  EXPECT_THAT(Site().warnings, ::testing::Contains("Several clusters report under this name"));
  Run(ThreeNodes(), std::chrono::minutes(12));
  EXPECT_EQ(bucket_.objects.size(), 1u);
}

TEST_F(FleetReporting, AFormerNameDisappearsAlthoughAnotherProcessHasUsedIt) {
  const SiteReport own{.cluster_id = ThreeNodes().cluster_id, .health = SiteHealth::kHealthy};
  ASSERT_TRUE(Open()->Put(SiteReportName(name_, 1), EncodeSiteReport(own)).ok());
  outcome_ = absl::PermissionDeniedError("403");
  Run(ThreeNodes(), seconds(30));
  name_ = "shop-18";
  Run(ThreeNodes(), seconds(30));
  outcome_ = absl::OkStatus();
  Run(ThreeNodes(), hours(1));
  EXPECT_EQ(bucket_.objects.size(), 1u);
  EXPECT_EQ(Site().name, "shop-18");
}

TEST_F(FleetReporting, AnElectionIsNoLostQuorum) {
  ClusterStatus follower = ThreeNodes();
  follower.leader = 0x1002;
  EXPECT_EQ(Run(follower, hours(1)) + Run(NoQuorum(), seconds(5)) + Run(follower, hours(1)), 0);
}

TEST_F(FleetReporting, AtMostTwoSurvivorsReportAndHalfAsOften) {
  ClusterStatus status = NoQuorum();
  status.member_id = 0x1004;
  EXPECT_NEAR(Run(status, hours(24)), 144, 3);
  EXPECT_NEAR(Site().report->outage_seconds, 24 * 3600, 620);
  status.members.push_back(Standby(5));
  status.member_id = 0x1005;
  EXPECT_EQ(Run(status, hours(1)), 0);
}

TEST_F(FleetReporting, AFlappingHealthCausesFewReports) {
  int puts = 0;
  for (int minute = 0; minute < 24 * 60; ++minute) puts += Run(ThreeNodes(), seconds(30)) + Run(OneLost(), seconds(30));
  EXPECT_THAT(puts, ::testing::AllOf(::testing::Gt(288), ::testing::Le(288 + 82)));
}

TEST_F(FleetReporting, AFailureIsAWarningUntilARetrySucceeds) {
  outcome_ = absl::PermissionDeniedError("denied");
  EXPECT_EQ(Run(ThreeNodes(), seconds(50)), 1);
  EXPECT_EQ(CountWarnings(), 1u);
  outcome_ = absl::OkStatus();
  EXPECT_EQ(Run(ThreeNodes(), minutes(1)), 1);
  EXPECT_EQ(CountWarnings(), 0u);
  EXPECT_EQ(Site().health, SiteHealth::kHealthy);
}

TEST_F(FleetReporting, ATakeoverCancelsTheReportAndDefersTheNext) {
  const auto usual = bucket_.before;
  bucket_.before = [this](std::string_view) { return features_.OnTakeover(true), absl::OkStatus(); };
  Run(ThreeNodes(), seconds(12));
  bucket_.before = usual;
  EXPECT_EQ(Run(ThreeNodes(), minutes(10)), 0);
  EXPECT_TRUE(bucket_.objects.empty());
  EXPECT_EQ(CountWarnings(), 0u);
  features_.OnTakeover(false);
  Run(ThreeNodes(), seconds(6));
  EXPECT_EQ(Site().health, SiteHealth::kHealthy);
}

TEST_F(FleetReporting, ABackupFromTheFutureHasNoAgeAndAWarningNoPassword) {
  backup_ = {.backups = {{.unix_seconds = kNow - 70}}};
  Run(ThreeNodes(), seconds(12));
  EXPECT_EQ(Site().report->backup_age_seconds, 70u);
  backup_ = {.backups = {{.unix_seconds = kNow + 70}}, .failure = "http://user:password@proxy"};
  Run(ThreeNodes(), seconds(12));
  EXPECT_EQ(Site().backup_age_seconds, std::nullopt);
  EXPECT_THAT(Site().warnings, ::testing::ElementsAre("The last backup has failed: http://(hidden)@proxy"));
}

}  // namespace
}  // namespace regent::server
