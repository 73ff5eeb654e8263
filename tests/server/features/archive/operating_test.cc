// The archive for operators: its commands through a real control socket, and its status. The bucket is a directory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "server/admin/control_endpoints.h"
#include "server/admin/control_socket.h"
#include "server/admin/recovery_plan.h"
#include "server/admin/status_json.h"
#include "server/admin/status_page.h"
#include "server/admin/status_text.h"
#include "server/base/bucket/site_files.h"
#include "server/base/runtime/pool.h"
#include "server/cli/commands.h"
#include "server/features/archive/archive_feature.h"
#include "server/features/archive/describe_archive.h"
#include "server/transport/forward/spare_wire.h"
#include "tests/server/admin/clusters.h"
#include "tests/server/admin/fake_control.h"

namespace regent::server {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
namespace fs = std::filesystem;

class FakeArchive final : public ArchiveControl {
 public:
  std::shared_ptr<ArchiveStatus> state = std::make_shared<ArchiveStatus>();
  std::optional<Access> running;
  std::function<absl::Status(const SiteFile&)> on_begin = [](const SiteFile&) { return absl::OkStatus(); };

  std::shared_ptr<const ArchiveStatus> status() const override { return running.has_value() ? state : nullptr; }
  std::optional<Access> access() const override { return running; }
  std::optional<SiteFile> site_file() const override {
    return running.transform([](const Access& one) { return SiteFile{one.bucket.place, one.key}; });
  }
  void Begin(const SiteFile& site, Done done) override {
    if (const absl::Status outcome = on_begin(site); !outcome.ok()) return done(outcome);
    running = {.bucket = {site.place}, .key = site.key};
    state->to = site.place.to;
    state->timeline = site.key.NewTimeline(1);
    MakeRestorePoint([&done](const auto&) { done(absl::OkStatus()); });
  }
  void End(Done done) override {
    running.reset();
    done(absl::OkStatus());
  }
  void Confirm(Done done) override {
    state->incident.clear();
    done(absl::OkStatus());
  }
  void MakeRestorePoint(absl::AnyInvocable<void(absl::StatusOr<uint64_t>)> done) override {
    state->newest = {.number = state->newest.number + 1, .revision = state->newest.revision + 10};
    if (state->progress.error.empty()) state->progress.restorable = state->newest;
    done(state->newest.number);
  }
};

class ArchiveCommandsTest : public ::testing::Test {
 protected:
  static std::string NewFolder() {
    std::string pattern = "/tmp/regent-operating-XXXXXX";
    return mkdtemp(pattern.data());
  }
  void SetUp() override {
    fs::create_directory(bucket_);
    socket_ = ControlSocket::Open(folder_, metrics_).value();
    endpoints_.AddTo(routes_);
    others_.AddTo(routes_);
    socket_->Serve([this](const HttpRequest& request, HttpDone done) {
      // Each request passes a spare.
      const HttpRequest passed = DecodeControlCall(EncodeControlCall(request, false)).value_or(ControlCall()).request;
      routes_.Handle(Routes::Asker::kOperator, passed, std::move(done));
    });
  }
  void TearDown() override {
    socket_->Stop();
    EXPECT_TRUE(endpoints_.Stop(std::chrono::minutes(1)));
    loop_.Stop();
    fs::remove_all(folder_);
  }
  // The exit code and the output: "0 The cluster…".
  std::string Regent(const std::vector<std::string>& words) {
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int exit_code = RunCommand("regent", words, {{"ETCD_DATA_DIR", folder_}}).value_or(-1);
    return std::to_string(exit_code) + " " + testing::internal::GetCapturedStdout() +
           testing::internal::GetCapturedStderr();
  }
  std::string Start() { return Regent({"archive", "start", file_, "--to", bucket_, "--timeout=0s"}); }

  const std::string folder_ = NewFolder();
  const std::string file_ = folder_ + "/site.archive";
  const std::string bucket_ = folder_ + "/bucket";
  Metrics metrics_;
  FakeControl control_{HundredNodes()};
  FakeArchive archive_;
  Pool loop_{"calls", 1};
  // Every place leads to the directory, so nothing is sent anywhere.
  ArchiveEndpoints endpoints_{control_, archive_, loop_,
                              [this](const BucketOptions&) { return OpenBucket({.place = {.to = bucket_}}); }};
  ControlEndpoints others_{control_, loop_,   [] { return 0.0; },  nullptr, nullptr,
                           nullptr,  nullptr, IncidentOf(archive_)};
  Routes routes_;
  std::unique_ptr<ControlSocket> socket_;
};

TEST_F(ArchiveCommandsTest, TheFileIsStoredBeforeTheClusterGetsItsKey) {
  archive_.on_begin = [this](const SiteFile& site) {
    EXPECT_TRUE(ReadSiteFile(file_).value_or(SiteFile()) == site);
    return absl::OkStatus();
  };
  EXPECT_THAT(Start(), AllOf(StartsWith("0 "), HasSubstr("Keep a copy"), HasSubstr("restorable up to now")));
  EXPECT_EQ(fs::status(file_).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST_F(ArchiveCommandsTest, ABucketThatFailsLeavesNoFile) {
  fs::remove(bucket_);
  EXPECT_THAT(Start(), StartsWith("1 regent archive start: n1 cannot use " + bucket_));
  EXPECT_FALSE(fs::exists(file_) || archive_.running.has_value());
}

TEST_F(ArchiveCommandsTest, AStartThatLosesARaceRemovesItsFile) {
  control_.on_read = [this] {
    if (fs::exists(file_)) archive_.running.emplace();
  };
  EXPECT_THAT(Start(), AllOf(StartsWith("1 "), HasSubstr("another key"), HasSubstr("regent archive stop first")));
  EXPECT_FALSE(fs::exists(file_));
}

TEST_F(ArchiveCommandsTest, TheFileStaysIfTheOutcomeIsUnknown) {
  archive_.on_begin = [](const SiteFile&) { return absl::UnavailableError("request timed out"); };
  EXPECT_THAT(Start(), AllOf(StartsWith("1 "), HasSubstr("Keep " + file_)));
  EXPECT_TRUE(IsSiteFile(file_));
}

TEST_F(ArchiveCommandsTest, AMissingFirstBaseIsAFailureWithItsCause) {
  archive_.state->progress.error = "the bucket is full";
  EXPECT_THAT(Start(), AllOf(StartsWith("1 "), HasSubstr("not complete yet: the bucket is full")));
  EXPECT_TRUE(IsSiteFile(file_));
}

TEST_F(ArchiveCommandsTest, AnExistingFileKeepsItsKeyAndItsPlace) {
  ASSERT_THAT(Start(), StartsWith("0 "));
  const SiteFile first = ReadSiteFile(file_).value();
  EXPECT_THAT(Start(), StartsWith("0 "));
  EXPECT_THAT(Regent({"archive", "start", file_}), StartsWith("0 "));
  EXPECT_THAT(Regent({"archive", "start", file_, "--to", folder_}), HasSubstr("name a new file"));
  EXPECT_TRUE(ReadSiteFile(file_).value() == first);
}

TEST_F(ArchiveCommandsTest, AnotherKindOfFileIsNotReplaced) {
  std::ofstream(file_) << "notes";
  EXPECT_THAT(Start(), AllOf(Not(StartsWith("0 ")), HasSubstr(file_)));
  EXPECT_EQ(fs::file_size(file_), 5u);
}

TEST_F(ArchiveCommandsTest, CredentialsAreReplacedOnlyIfTheyWork) {
  const auto start = [this](const std::string& secret) {
    std::ofstream(folder_ + "/keys") << "aws_access_key_id=id\naws_secret_access_key=" << secret << "\n";
    return Regent({"archive", "start", file_, "--to=s3://backups/a", "--endpoint=http://127.0.0.1:1", "--credentials",
                   folder_ + "/keys"});
  };
  for (const char* secret : {"secret1", "secret2"})
    EXPECT_THAT(start(secret), AllOf(StartsWith("0 "), Not(HasSubstr(secret))));
  fs::remove_all(bucket_);
  EXPECT_THAT(start("secret3"), StartsWith("1 "));
  EXPECT_EQ(ReadSiteFile(file_)->place.secret_access_key, "secret2");
  EXPECT_EQ(archive_.running.value_or(ArchiveControl::Access()).bucket.place.secret_access_key, "secret2");
}

TEST_F(ArchiveCommandsTest, APreparedFileStartsAnArchive) {
  std::ofstream(file_) << Regent({"archive", "prepare", "--to", bucket_}).substr(2);
  EXPECT_EQ(control_.reads, 0);
  EXPECT_THAT(Regent({"archive", "start", file_}), StartsWith("0 "));
}

TEST_F(ArchiveCommandsTest, StopArchivesTheLastChanges) {
  Start();
  EXPECT_THAT(Regent({"archive", "stop"}), StartsWith("0 The archive is stopped. It ends at revision 20."));
  EXPECT_EQ(Regent({"archive", "stop"}), "0 The cluster has no archive.\n");
}

TEST_F(ArchiveCommandsTest, AStopThatLosesChangesNeedsYes) {
  Start();
  archive_.state->progress.error = "no route";
  EXPECT_THAT(Regent({"archive", "stop", "--timeout=0s"}),
              AllOf(StartsWith("1 "), HasSubstr("no route"), HasSubstr("after revision 10")));
  EXPECT_TRUE(archive_.running.has_value());
  EXPECT_THAT(Regent({"archive", "stop", "--timeout=0s", "--yes"}),
              AllOf(StartsWith("0 "), HasSubstr("after revision 10")));
  EXPECT_FALSE(archive_.running.has_value());
}

TEST_F(ArchiveCommandsTest, ConfirmEndsTheIncident) {
  Start();
  archive_.state->incident = "an object is damaged";
  EXPECT_EQ(Regent({"confirm"}), "0 The incident of the archive is confirmed.\n");
  EXPECT_EQ(Regent({"confirm"}), "0 There is no incident to confirm.\n");
}

TEST_F(ArchiveCommandsTest, OnlyValidSettingsReachTheCluster) {
  for (const char* word : {"archive-keep=7d", "archive-keep=soon", "archive-kept=7d", "archive-keep"})
    Regent({"set", word});
  EXPECT_THAT(control_.changes, ::testing::ElementsAre("archive-keep=7d"));
}

TEST_F(ArchiveCommandsTest, WrongArgumentsAreNamed) {
  EXPECT_THAT(Regent({"archive"}), StartsWith("3 regent archive: expected start"));
  EXPECT_THAT(Regent({"archive", "start"}), StartsWith("3 regent archive start: name the site file"));
  EXPECT_THAT(Regent({"archive", "start", file_}), AllOf(StartsWith("3 "), HasSubstr("--to")));
  EXPECT_THAT(Regent({"archive", "stop", "now"}), StartsWith("3 regent archive stop: unexpected argument"));
}

TEST_F(ArchiveCommandsTest, OtherPortsCannotStopIt) {
  int status = 0;
  routes_.Handle(Routes::Asker::kReader, {.method = "POST", .path = "/archive/stop"},
                 [&](const HttpResponse& got) { status = got.status; });
  EXPECT_EQ(status, 404);
}

class HangingBucket final : public storage::Bucket {
 public:
  absl::Status Put(const std::string&, std::string_view) override { return Hang(); }
  absl::StatusOr<std::string> Get(const std::string&, size_t) override { return Hang(); }
  absl::StatusOr<storage::ListedPage> List(const std::string&, const std::string&, size_t) override { return Hang(); }
  absl::Status Delete(const std::string&) override { return Hang(); }
  std::optional<int64_t> answered_at() const override { return std::nullopt; }
  void Cancel() override { cancel_.set_value(); }

 private:
  absl::Status Hang() {
    cancelled_.wait();
    return absl::CancelledError();
  }
  std::promise<void> cancel_;
  std::future<void> cancelled_ = cancel_.get_future();
};

TEST(BucketTesterTest, HangingTestsAreLimitedAndEndWithTheServer) {
  BucketTester tester;
  std::vector<absl::StatusCode> results;
  for (size_t i = 0; i <= BucketTester::kPendingMax; ++i)
    tester.Test(std::make_shared<HangingBucket>(), [&](const auto& got) { results.push_back(got.status().code()); });
  EXPECT_TRUE(tester.Stop(std::chrono::minutes(1)));
  EXPECT_THAT(results, ::testing::ElementsAre(absl::StatusCode::kUnavailable));
}

ArchiveStatus SoundArchive() {
  return {.to = "s3://backups/a",
          .timeline = 0xab,
          .progress = {.restorable = {.number = 3, .revision = 70}, .oldest = kNow - 3600, .verified_at = kNow},
          .age_seconds = 12};
}

ArchiveStatus TroubledArchive() {
  ArchiveStatus archive = SoundArchive();
  archive.to = archive.incident = archive.progress.error = archive.progress.warning = "<img>\x1b\n";
  archive.error = "<img> refused";
  for (int64_t i = 1; i <= 5; ++i) archive.progress.holes.push_back({{.revision = i}, {.revision = 9, .time = kNow}});
  archive.spool_bytes = 2048;
  archive.clock_error_seconds = -7200;
  return archive;
}

std::string Shown(const ArchiveStatus& archive, StatusForm form, const ClusterStatus& status = ThreeNodes()) {
  const std::vector<StatusSection> sections = {DescribeArchive(&archive, status)};
  if (form == StatusForm::kText) return StatusText(DescribeCluster(status, sections), kNow);
  return form == StatusForm::kJson ? StatusJson(DescribeCluster(status, sections))
                                   : StatusPage(DescribeCluster(status, sections));
}

TEST(ArchiveStatusTest, ASoundArchiveAddsFourLines) {
  EXPECT_EQ(Shown(SoundArchive(), StatusForm::kText), StatusText(DescribeCluster(ThreeNodes()), kNow) +
                                                          "Archive: restorable up to 12s ago (revision 70)\n"
                                                          "  Place: s3://backups/a, timeline 00000000000000ab\n"
                                                          "  Oldest: 2026-01-01T11:04:54Z\n"
                                                          "  Verified: 2026-01-01T12:04:54Z\n");
}

TEST(ArchiveStatusTest, ItsOwnStatusIsGoodOnlyIfItCanBeRestored) {
  ArchiveStatus archive = SoundArchive();
  EXPECT_TRUE(ArchiveStatusPart(&archive, ThreeNodes()).is_good);
  EXPECT_THAT(ArchiveStatusPart(&archive, ThreeNodes()).warnings, ::testing::IsEmpty());
  archive.progress.restorable = {};
  EXPECT_FALSE(ArchiveStatusPart(&archive, ThreeNodes()).is_good);
  EXPECT_FALSE(ArchiveStatusPart(nullptr, ThreeNodes()).is_good);
}

TEST(ArchiveStatusTest, TextAndPageShowEachTrouble) {
  const std::string page = Shown(TroubledArchive(), StatusForm::kPage);
  for (const std::string& shown : {Shown(TroubledArchive(), StatusForm::kText), page}) {
    for (const char* part :
         {"up to 12s ago", "Uploads to the archive fail on the leader n", "n1 cannot use", "needs attention",
          "regent confirm", "n1 is 2h behind", "2.0 KiB on n1", "from revision 5 to 2026", "and 2 before"})
      EXPECT_THAT(shown, HasSubstr(part));
    EXPECT_THAT(shown, Not(HasSubstr("\x1b")));
  }
  EXPECT_THAT(page, AllOf(HasSubstr("&lt;img&gt;"), Not(HasSubstr("<img>"))));
  EXPECT_THAT(Shown(TroubledArchive(), StatusForm::kJson),
              AllOf(HasSubstr(R"("highly_available":true)"), HasSubstr(R"("age_seconds":12,)"),
                    HasSubstr(R"("clock_error_seconds":-7200,)"), HasSubstr(R"("holes":[{"from_revision":1,)")));
}

TEST(ArchiveStatusTest, WithoutAQuorumTheArchiveMayBeNewer) {
  const ArchiveStatus archive = SoundArchive();
  ClusterStatus status = ThreeNodes();
  status.quorum = false;
  status.leader = 0;
  for (MemberStatus& member : status.members) {
    member.log = {{1}, {1}};
    if (member.id != status.member_id) member.state = MemberState::kUnreachable;
  }
  EXPECT_THAT(Shown(archive, StatusForm::kText, status), HasSubstr("Archive: restorable at least up to revision 70"));
  EXPECT_THAT(PlanRecovery(status, OperatorCommands::Confirmed::kNo, ArchiveRecoveryWarning(&archive)).answer.text,
              HasSubstr("The archive may be newer"));
}

TEST(ArchiveStatusTest, ADelayIsMeasuredFromTheInterval) {
  ArchiveStatus archive = SoundArchive();
  archive.age_seconds = 1800;
  EXPECT_THAT(Shown(archive, StatusForm::kText), HasSubstr("Warning: The archive lacks the changes of the last 30m"));
  archive.settings.interval_seconds = 3600;
  EXPECT_THAT(Shown(archive, StatusForm::kText), Not(HasSubstr("Warning")));
}

TEST(ArchiveStatusTest, TheGaugesFollowTheArchiveUntilItStops) {
  Metrics metrics;
  for (const int factor : {1, 0}) {
    SetArchiveGauges(factor == 1 ? TroubledArchive() : ArchiveStatus(), metrics);
    const std::map<std::string, int> wanted = {{"enabled", 1},           {"restorable", 1}, {"age_seconds", 12},
                                               {"interval_seconds", 60}, {"revision", 70},  {"holes", 5},
                                               {"failing", 1},           {"incident", 1},   {"spool_bytes", 2048}};
    for (const auto& [name, value] : wanted)
      EXPECT_THAT(metrics.registry.Text(),
                  HasSubstr("\nregent_archive_" + name + " " + std::to_string(factor * value) + "\n"));
  }
}

}  // namespace
}  // namespace regent::server
