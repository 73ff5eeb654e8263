// Stories of a site with an archive: long ones that random seeds do not reach, and faults that they have found. The checks of
// site_archive.h run in each. The last tests plant bugs in the bucket, which these checks must find.
// GLOG_v=1 prints the log lines.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "glog/logging.h"
#include "storage/disk/hex.h"
#include "tests/sim/site_archive.h"

namespace regent::sim {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using storage::SeriesKind;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ArchivedSite : public ::testing::Test {
 protected:
  void SetUp() override { FLAGS_minloglevel = FLAGS_v > 0 ? google::INFO : google::FATAL; }

  // With long intervals, the members get long heartbeats, so that virtual days are cheap.
  void Build(const ArchiveSetup& setup, int machines = 3) {
    archive_ = std::make_unique<SiteArchive>(site_, setup);
    site_.clients().SetPaused(true);
    const std::string token = site_.IssueToken(site_.Init());
    for (int i = 1; i < machines; ++i) site_.Join(site_.Add(), token);
    site_.RunFor(seconds(20));
    if (setup.settings.interval_seconds >= 60) SlowDown();
    ASSERT_EQ(archive_->Start(), absl::OkStatus());
    archive_->AwaitComplete();
  }

  void SlowDown() {
    for (Installation* machine : site_.all()) {
      machine->flags()["heartbeat-interval"] = "5000";
      machine->flags()["election-timeout"] = "50000";
      machine->traits().adjust = [](server::NodeOptions& options) {
        options.flush.check_interval = options.flush.interval = minutes(10);
      };
      machine->Kill();
    }
    site_.RunFor(minutes(5));
  }

  void TearDown() override {
    if (expected_.empty()) {
      archive_->checker().CheckRestores(40);
      EXPECT_EQ(site_.verdict().what(), "");
    }
    EXPECT_THAT(site_.verdict().what(), HasSubstr(expected_));
  }

  BucketFaults& faults() { return archive_->bucket().faults(); }
  SimulatedBucket::Objects& objects() { return archive_->bucket().objects(); }
  const BucketCounters& bucket() { return archive_->bucket().counters(); }
  server::ArchiveStatus status() { return archive_->Status(); }
  Installation& leader() { return *archive_->FindLeader(); }
  std::string FirstPart(SeriesKind kind, uint64_t number) {
    return objects().lower_bound(storage::NumberPrefix(status().timeline, kind, number))->first;
  }
  void ChangeLeader(Duration pause) {
    archive_->causes().disturbed = true;
    Installation& former = leader();
    former.SwitchOff();
    site_.RunFor(pause);
    former.SwitchOn();
  }
  void Forge(const std::string& name, const std::string& records) {
    const std::string object = storage::Seal(archive_->site_file().key, name, records).value();
    ASSERT_TRUE(archive_->bucket().Inspect()->Put(name, object).ok());
  }

  static ArchiveSetup WithDefaults(Duration pause) { return {.settings = {}, .limits = {}, .pause = pause}; }

  const Mutants none_{};
  Site site_{1, none_};
  std::unique_ptr<SiteArchive> archive_;
  std::string expected_;  // in the verdict
};

// ---- outages -------------------------------------------------------------------------------------------------------

TEST_F(ArchivedSite, ThreeDaysWithoutTheBucketDelayNoWriteAndLeaveAReportedHole) {
  constexpr uint64_t kSpoolBytes = 200 << 10;
  ArchiveSetup setup = WithDefaults(seconds(150));
  Build(setup);
  archive_->causes().dropped_history = true;
  const uint64_t unanswered = archive_->load().unanswered();
  faults() = {.is_down = true, .hangs = true};
  for (Installation* machine : site_.all())
    machine->disks().Fill(Disks::Which::kData, setup.limits.spool.free_bytes_min + kSpoolBytes);
  for (int hour = 1; hour <= 72; ++hour) {
    if (hour == 37) ChangeLeader(minutes(4));
    site_.RunFor(hours(1));
    ASSERT_GE(status().age_seconds, hour * 3600 - 900);
    ASSERT_THAT(status().progress.error, HasSubstr("does not answer"));
  }
  EXPECT_GT(archive_->spooled_max(), 10U);
  EXPECT_LE(archive_->spooled_max() * 4096, 2 * kSpoolBytes) << "the log frees a segment from time to time";
  EXPECT_EQ(archive_->load().unanswered(), unanswered);
  EXPECT_GT(status().newest.number, storage::kRestorePointsKept + 100);
  EXPECT_LT(bucket().requests, 3U * 72 * 60);
  faults() = {};
  archive_->AwaitComplete(minutes(10));
  EXPECT_EQ(status().progress.holes.size(), 1U);
}

TEST_F(ArchivedSite, TheSpoolsOfTwoLeadersBridgeMoreRestorePointsThanTheStoreKeeps) {
  Build({.settings = {.interval_seconds = 1}, .limits = {}});
  archive_->causes().dropped_history = true;
  faults().is_down = true;
  site_.RunFor(minutes(20));
  ChangeLeader(seconds(5));
  site_.RunFor(minutes(1));
  ASSERT_GT(status().newest.number, storage::kRestorePointsKept + 100);
  faults() = {};
  archive_->AwaitComplete();
  site_.RunFor(minutes(3));
  EXPECT_THAT(status().progress.holes, IsEmpty());
}

// The new leader's base overtook the logs that only this leader could make, so the hole never closed.
TEST_F(ArchivedSite, AFormerLeadersSpoolClosesAHoleAfterTheNextBase) {
  Build({.settings = {.interval_seconds = 1}, .limits = {.frozen_for = seconds(20)}});
  archive_->causes().dropped_history = true;
  faults().is_down = true;
  site_.RunFor(seconds(60));
  faults() = {.down_for = {leader().name()}};
  ChangeLeader(seconds(10));
  ASSERT_EQ(status().progress.holes.size(), 1U);
  faults() = {};
  site_.RunFor(seconds(60));
  EXPECT_THAT(status().progress.holes, IsEmpty());
}

TEST_F(ArchivedSite, TheLeadershipMovesOnlyIfAnotherVoterReachesTheBucket) {
  Build({.settings = {.interval_seconds = 4}, .limits = {}});
  const uint64_t term = leader().node()->led_term();
  for (const BucketFaults& outage : {BucketFaults{.is_down = true, .hangs = true}, {.refuses_puts = true}}) {
    faults() = outage;
    site_.RunFor(minutes(5));
    faults() = {};
    archive_->AwaitComplete();
  }
  EXPECT_EQ(leader().node()->led_term(), term);
  faults() = {.down_for = {leader().name()}, .hangs = true};
  site_.RunFor(minutes(3));
  EXPECT_LT(status().age_seconds, 10);
  EXPECT_THAT(status().progress.holes, IsEmpty());
}

TEST_F(ArchivedSite, LogsThatTheSpoolRefusesDoNotStarveTheFirstBase) {
  Build({.limits = {.part_bytes = 500, .spool = {.objects_max = 0}}, .pause = std::chrono::milliseconds(100)}, 1);
  site_.RunFor(seconds(20));
  ASSERT_EQ(archive_->Stop(), absl::OkStatus());
  faults().bytes_per_second = 200;
  ASSERT_EQ(archive_->Start(), absl::OkStatus());
  site_.RunFor(minutes(3));
  EXPECT_NE(status().progress.base.number, 0U);
  faults() = {};
  archive_->AwaitComplete();
}

TEST_F(ArchivedSite, RetentionFreesAFullBucket) {
  Build({}, 1);
  site_.RunFor(seconds(35));
  ASSERT_EQ(bucket().deletes, 0U);
  faults().refuses_puts = true;
  site_.RunFor(minutes(1));
  EXPECT_GT(bucket().deletes, 0U);
  faults() = {};
  archive_->AwaitComplete();
}

// The leader verified two further bases, could not commit that, and deleted the base that the cluster knew as the last verified
// one. The next leader reported that base as missing.
TEST_F(ArchivedSite, RetentionKeepsTheBasesThatTheNextLeaderStartsFrom) {
  Build({}, 1);
  Installation& machine = leader();
  archive_->causes().dropped_history = archive_->causes().disturbed = true;
  // The disk fills up while a base is being verified, and when there is a later restore point for one more base.
  faults().delay = milliseconds(100);
  const auto is_due = [](const server::ArchiveStatus& now) {
    return now.progress.verified_number < now.progress.base.number && now.newest.number > now.progress.base.number;
  };
  for (const MonotonicTime until = site_.now() + minutes(2); !is_due(status()); site_.RunFor(milliseconds(5)))
    ASSERT_LT(site_.now(), until);
  const uint64_t verified = status().progress.verified_number;
  for (int i = 0; i < 16; ++i) {  // these use up the space that the log has reserved
    machine.node()->Propose(api::DeleteRangeRequest{.key = std::string(48 << 10, 'b')}, MonotonicTime::max(),
                            [](const auto&) {});
  }
  const MonotonicTime until = site_.now() + seconds(2 * archive_->setup().settings.keep_seconds);
  for (; site_.now() < until; site_.RunFor(milliseconds(20))) machine.disks().Fill(Disks::Which::kData, 0);
  ASSERT_EQ(status().progress.verified_number, verified);
  const std::string base = storage::NumberPrefix(status().timeline, SeriesKind::kBase, verified);
  EXPECT_THAT(FirstPart(SeriesKind::kBase, verified), ::testing::StartsWith(base));

  machine.Kill();
  machine.disks().Free(Disks::Which::kData);
  faults() = {};
  site_.RunFor(seconds(30));
  archive_->AwaitComplete();
  EXPECT_EQ(status().incident, "");
  EXPECT_THAT(FirstPart(SeriesKind::kBase, verified), ::testing::Not(::testing::StartsWith(base)))
      << "retention goes on";
}

TEST_F(ArchivedSite, ADayOfAQuietClusterTakesOneRequestForEachRestorePointAndSixInEightIntervals) {
  Build(WithDefaults(minutes(5)), 1);
  site_.RunFor(hours(25));
  EXPECT_GT(status().newest.number, 200U);
  constexpr uint64_t kLooks = 25 * 60 / 8;
  EXPECT_LT(bucket().requests, status().newest.number + 6 * kLooks + 35);
  EXPECT_LT(bucket().listed, 2 * status().newest.number + 4 * kLooks);
}

// Each failure made the leader list the bucket twice before it sent anything.
TEST_F(ArchivedSite, SingleFailuresCostNoLists) {
  Build({.settings = {.interval_seconds = 4}, .limits = {}}, 1);
  faults().fails_one_in = 3;
  site_.RunFor(minutes(10));
  EXPECT_LT(bucket().requests, (2 + 6 / 8.0 * 1.5) * static_cast<double>(status().newest.number));
  EXPECT_LT(status().age_seconds, 20);
}

// One failed request ended a whole verification or deletion, so long ones never finished.
TEST_F(ArchivedSite, VerificationAndRetentionOutlastSingleFailures) {
  Build({.settings = {.interval_seconds = 1, .keep_seconds = 400}, .limits = {}}, 1);
  faults().fails_one_in = 12;
  site_.RunFor(minutes(20));
  EXPECT_LT(status().now - status().progress.verified_at, 250);
  EXPECT_LT(objects().size(), 700U);
}

// The warning stayed for a day.
TEST_F(ArchivedSite, RetentionIsRepeatedSoonAfterAnOutage) {
  Build(WithDefaults(days(2)), 1);
  leader().Kill();
  const uint64_t requests = bucket().requests;
  const MonotonicTime until = site_.now() + minutes(5);
  // The new leader checks the bucket, and then begins with the retention.
  while (bucket().requests < requests + 3 && site_.now() < until) site_.RunFor(std::chrono::milliseconds(1));
  faults().is_down = true;
  site_.RunFor(seconds(5));
  ASSERT_THAT(status().progress.warning, HasSubstr("cannot delete"));
  faults() = {};
  archive_->AwaitComplete();
}

// ---- histories and clocks ------------------------------------------------------------------------------------------

TEST_F(ArchivedSite, ACloneOnTheSamePrefixGetsAnotherTimeline) {
  Build({});
  faults().is_down = true;  // so both write the same numbers
  archive_->Clone();
  site_.RunFor(seconds(20));
  faults() = {};
  site_.RunFor(seconds(30));
  const server::ArchiveStatus of_clone = *archive_->clone()->process()->archive().status();
  EXPECT_NE(of_clone.timeline, status().timeline);
  EXPECT_THAT(of_clone.incident + status().incident, HasSubstr("began a new timeline"));
  archive_->AwaitComplete();
}

TEST_F(ArchivedSite, ARecoveryThatLosesArchivedWritesBeginsATimeline) {
  Build({});
  archive_->causes().second_history = archive_->causes().disturbed = true;
  site_.ExpectHistories();
  const uint64_t timeline = status().timeline;
  ASSERT_EQ(site_.FindFlaw(), "");
  Installation& survivor = *site_.followers()[0];
  survivor.plug().is_isolated = true;
  site_.RunFor(seconds(10));
  for (Installation* lost : {&site_.leader(), site_.followers()[1]}) site_.Withdraw(*lost);
  ASSERT_TRUE(SiteOperator(site_).Recover());
  site_.RunFor(seconds(20));
  archive_->AwaitComplete();
  EXPECT_NE(status().timeline, timeline);
  EXPECT_THAT(status().incident, HasSubstr(storage::ToHex(timeline)));
}

class WrongClocks : public ArchivedSite, public ::testing::WithParamInterface<bool> {};

TEST_P(WrongClocks, DeleteNothingEarlyAndStopNothing) {
  Build({.clock = GetParam() ? BucketClock::kAlways : BucketClock::kNever});
  archive_->causes().wrong_clock = true;
  archive_->causes().wrong_times = !GetParam();
  for (const int error : {365, 0, -365, 365, -365, 0}) {
    for (Installation* machine : site_.all()) SiteArchive::SetClockError(*machine, days(error));
    site_.RunFor(seconds(25));
    ChangeLeader(seconds(5));
    site_.RunFor(seconds(25));
    EXPECT_LT(status().age_seconds, 5);
    EXPECT_NEAR(static_cast<double>(status().clock_error_seconds), GetParam() ? error * 86400 : 0, 3);
    archive_->checker().CheckRestores(20);
  }
  archive_->AwaitComplete();
  EXPECT_GT(bucket().deletes, 0U);
}

INSTANTIATE_TEST_SUITE_P(WithAndWithoutAClockInTheBucket, WrongClocks, ::testing::Bool());

// A list shows the time of its first byte. That set the clock back, so a restore had writes from after its second.
TEST_F(ArchivedSite, ASlowAnswerDoesNotSetTheClockBack) {
  Build({.settings = {.interval_seconds = 1}, .limits = {}});
  site_.RunFor(seconds(14));
  faults().bytes_per_second = 200;
  ChangeLeader(seconds(1));
  for (int second = 0; second < 30; ++second) {
    site_.RunFor(seconds(1));
    ASSERT_EQ(status().clock_error_seconds, 0);
  }
}

// A new leader deleted by its own clock, before a put had shown that of the file server.
TEST_F(ArchivedSite, ALeaderDeletesNothingBeforeItKnowsTheTimeOfTheBucket) {
  Build({.clock = BucketClock::kInPuts, .pause = hours(1)}, 1);
  archive_->causes().wrong_clock = true;
  site_.RunFor(seconds(35));
  SiteArchive::SetClockError(leader(), days(20));
  ChangeLeader(seconds(1));
  site_.RunFor(seconds(5));
  EXPECT_EQ(bucket().deletes, 0U);
  site_.RunFor(minutes(2));
  EXPECT_GT(bucket().deletes, 0U);
}

// ---- damage --------------------------------------------------------------------------------------------------------

TEST_F(ArchivedSite, TheVerificationNamesADamagedLog) {
  Build({}, 1);
  archive_->causes().damage = true;
  site_.RunFor(seconds(4));
  const std::string name = FirstPart(SeriesKind::kLog, status().progress.restorable.number);
  ++objects()[name].back();
  site_.RunFor(seconds(15));
  EXPECT_THAT(status().incident, HasSubstr(name));
  archive_->AwaitComplete();
}

TEST_F(ArchivedSite, ALostLogIsSentAgain) {
  Build({.compacts_one_in = 0}, 1);
  site_.RunFor(seconds(4));
  const std::string name = FirstPart(SeriesKind::kLog, status().progress.restorable.number);
  objects().erase(name);
  site_.RunFor(seconds(15));
  EXPECT_TRUE(objects().contains(name));
  EXPECT_EQ(status().incident, "");
}

// ---- planted bugs --------------------------------------------------------------------------------------------------

class ArchiveChecks : public ArchivedSite {
 protected:
  void SetUp() override {
    ArchivedSite::SetUp();
    Build({.limits = {.spool = {.objects_max = 1}}}, 1);
    site_.RunFor(seconds(8));
    log_ = FirstPart(SeriesKind::kLog, status().progress.restorable.number);
  }

  // Changes the records of all objects without a put, and restores.
  void Rewrite(const std::function<void(storage::ArchiveRecord&, SeriesKind)>& change) {
    const storage::ArchiveKey& key = archive_->site_file().key;
    for (auto& object : objects()) {
      const std::string& name = object.first;
      std::string records;
      const auto copy = [&](storage::ArchiveRecord record, std::string_view) {
        change(record, storage::ParseObjectName(name).value_or(storage::ObjectName()).series.kind);
        storage::AppendRecord(records, record);
        return absl::OkStatus();
      };
      ASSERT_TRUE(storage::VisitRecords(name, storage::Unseal(key, name, object.second).value(), copy).ok());
      object.second = storage::Seal(key, name, records).value();
    }
    archive_->checker().CheckRestores(40);
  }

  std::string log_;
};

TEST_F(ArchiveChecks, FindAnObjectThatIsNotSealed) {
  ASSERT_TRUE(archive_->bucket().Inspect()->Put(log_, "records").ok());
  expected_ = "is not sealed";
}

TEST_F(ArchiveChecks, FindCredentials) {
  Forge(log_, archive_->site_file().place.secret_access_key);
  expected_ = "has the credentials";
}

TEST_F(ArchiveChecks, FindARestorePointThatWasNotCommitted) {
  Forge(storage::ObjectName{{status().timeline, SeriesKind::kLog, {.number = 99}}}.Text(), "");
  expected_ = "has no committed mark";
}

TEST_F(ArchiveChecks, FindAChangeThatWasNotCommitted) {
  std::string records;
  storage::AppendRecord(records, storage::ChangeRecord{{2, 0}, "unknown", ""});
  Forge(log_, records);
  expected_ = "was never committed";
}

TEST_F(ArchiveChecks, FindOtherChangesUnderOneName) {
  Forge(log_, "");
  expected_ = "again with other changes";
}

TEST_F(ArchiveChecks, FindTheDeletionOfALastBase) {
  ASSERT_TRUE(archive_->bucket().Inspect()->Delete(FirstPart(SeriesKind::kBase, 1)).ok());
  expected_ = "no two bases follow";
}

TEST_F(ArchiveChecks, FindAStateThatNeverExisted) {
  std::string rest;
  Rewrite([&rest](storage::ArchiveRecord& record, SeriesKind kind) {
    auto* const change = std::get_if<storage::ChangeRecord>(&record);
    if (change == nullptr || change->rest.empty() || kind == SeriesKind::kBase) return;
    rest = change->rest;
    ++rest[rest.find(ArchiveLoad::kPlainText)];
    change->rest = rest;
  });
  expected_ = "a state that never existed";
}

TEST_F(ArchiveChecks, FindAWrongLease) {
  site_.RunFor(seconds(30));
  Rewrite([](storage::ArchiveRecord& record, SeriesKind) {
    if (auto* const lease = std::get_if<storage::LeaseRecord>(&record)) ++lease->ttl;
  });
  expected_ = "loses the lease";
}

TEST_F(ArchiveChecks, FindARestoreThatFails) {
  ++objects()[log_].back();
  archive_->checker().CheckRestores(100);
  expected_ = "fails: ";
}

TEST_F(ArchiveChecks, FindASpoolAboveItsLimit) {
  faults().is_down = true;
  site_.RunFor(seconds(5));
  ASSERT_TRUE(leader().disks().Open(SiteArchive::SpoolOf(leader()).at(0) + "2", storage::OpenMode::kCreateNew).ok());
  site_.RunFor(seconds(1));
  expected_ = "exceeds its limit";
}

TEST_F(ArchiveChecks, FindAnArchiveThatDoesNotCatchUp) {
  faults().bytes_per_second = 1;
  site_.RunFor(seconds(5));
  archive_->AwaitComplete(seconds(10));
  expected_ = "reports an age";
}

}  // namespace
}  // namespace regent::sim
