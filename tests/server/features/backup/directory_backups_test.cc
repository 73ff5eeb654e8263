// When a member backs up into its directory, and what operators see of it.
#include "server/features/backup/directory_backups.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "server/core/membership/bootstrap.h"
#include "server/features/backup/backup_links.h"
#include "storage/disk/posix_files.h"
#include "tests/server/admin/endpoints_fixture.h"
#include "tests/server/node_fixture.h"
#include "tests/support/memory_engine.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using namespace std::chrono_literals;

constexpr double kToday = 1'767'268'914;

// A network disk that does not respond until the test says so.
class HangingFiles final : public storage::PosixFiles {
 public:
  absl::StatusOr<std::unique_ptr<storage::FileLock>> Lock(const std::string& path) override {
    hangs.set_value();
    responds.get_future().wait();
    return PosixFiles::Lock(path);
  }
  std::promise<void> hangs, responds;
};

class DirectoryBackupsTest : public ::testing::Test {
 protected:
  DirectoryBackupsTest() {
    std::filesystem::remove_all(root_);
    std::filesystem::create_directories(root_ + "/backups");
    const auto engine =
        std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>(), /*generation=*/1, &files_);
    store_ = *storage::StateMachine::Open(engine, {});
    const raft::Entry first = MakeBootstrapEntry({{.id = 1, .name = "n1"}}, {1});
    store_->Apply({&first, 1}, nullptr);
  }

  BackupSource Source() const {
    return {.member_name = "n1",
            .cluster_id = 7,
            .incarnation = 8,
            .unix_seconds = [] { return kToday; },
            .alarms = [this] { return alarms_; },
            .remove_secrets = [](const std::string&) { return absl::OkStatus(); }};
  }

  DirectoryBackups::Options Options(Duration interval) const {
    return {.directory = root_ + "/backups",
            .source = Source(),
            .links = root_ + "/links",
            .member_folder = root_,
            .interval = interval};
  }
  std::unique_ptr<DirectoryBackups> Make(DirectoryBackups::Options options) {
    return std::make_unique<DirectoryBackups>(std::move(options), files_, *store_, metrics_);
  }
  static absl::StatusOr<MadeBackup> MakeBackup(DirectoryBackups& backups) {
    Await<MadeBackup> made;
    backups.Make(made.done());
    return made.Get();
  }

  const std::string root_ = ::testing::TempDir() + "regent_directory_backups_test";
  storage::PosixFiles files_;
  std::unique_ptr<storage::StateMachine> store_;
  std::vector<api::AlarmMember> alarms_;
  Metrics metrics_;
};

TEST_F(DirectoryBackupsTest, ABackupOnRequestIsListed) {
  const std::unique_ptr<DirectoryBackups> backups = Make(Options(0s));
  const absl::StatusOr<MadeBackup> made = MakeBackup(*backups);
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_EQ(made->summary.path, root_ + "/backups/n1/backup-000001");
  EXPECT_FALSE(std::filesystem::exists(root_ + "/links"));
  const BackupStatus status = backups->status();
  ASSERT_EQ(status.backups.size(), 1u);
  EXPECT_EQ(status.backups[0].unix_seconds, static_cast<int64_t>(kToday));
  EXPECT_EQ(status.backups[0].bytes, made->summary.bytes);
  EXPECT_EQ(metrics_.regent_backup_last_success_timestamp_seconds.value(), kToday);
}

TEST_F(DirectoryBackupsTest, WhileTheMembersDifferTheOldBackupsStay) {
  const std::unique_ptr<DirectoryBackups> backups = Make(Options(0s));
  alarms_ = {{.member_id = 2, .alarm = api::AlarmType::kNoSpace}};
  EXPECT_TRUE(MakeBackup(*backups).ok());
  alarms_.push_back({.member_id = 2, .alarm = api::AlarmType::kCorrupt});
  EXPECT_THAT(std::string(MakeBackup(*backups).status().message()), HasSubstr("alarm CORRUPT"));
  alarms_.clear();
  EXPECT_TRUE(MakeBackup(*backups).ok());
}

TEST_F(DirectoryBackupsTest, OnlyTheOwnerCanReadThem) {
  const std::unique_ptr<DirectoryBackups> backups = Make(Options(0s));
  ASSERT_TRUE(MakeBackup(*backups).ok());
  for (const auto& entry : std::filesystem::recursive_directory_iterator(root_ + "/backups")) {
    const std::filesystem::perms others = std::filesystem::perms::group_all | std::filesystem::perms::others_all;
    EXPECT_EQ(entry.status().permissions() & others, std::filesystem::perms::none) << entry.path();
  }
}

TEST_F(DirectoryBackupsTest, AMissingDirectoryIsAFailureThatOperatorsSee) {
  DirectoryBackups::Options options = Options(0s);
  options.directory = root_ + "/not-mounted";
  const std::unique_ptr<DirectoryBackups> backups = Make(std::move(options));
  EXPECT_FALSE(MakeBackup(*backups).ok());
  EXPECT_THAT(backups->status().failure, HasSubstr("/not-mounted does not exist: create it, or mount its disk"));
  EXPECT_EQ(metrics_.regent_backup_failures_total.value(), 1u);
  std::filesystem::create_directories(root_ + "/not-mounted");
  EXPECT_TRUE(MakeBackup(*backups).ok());
  EXPECT_EQ(backups->status().failure, "");
}

TEST_F(DirectoryBackupsTest, TheScheduleMakesOneAfterTheOther) {
  const std::unique_ptr<DirectoryBackups> backups = Make(Options(20ms));
  backups->Start();
  const MonotonicTime deadline = std::chrono::steady_clock::now() + 30s;
  while (backups->status().backups.size() < 3 && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(5ms);
  }
  EXPECT_GE(backups->status().backups.size(), 3u);
  EXPECT_DOUBLE_EQ(metrics_.regent_backup_interval_seconds.value(), 0.02);
}

// The rate allows one byte per second, so the backup would take hours.
TEST_F(DirectoryBackupsTest, StopEndsABackupAtOnce) {
  DirectoryBackups::Options options = Options(0s);
  options.bytes_per_second = 1;
  const std::unique_ptr<DirectoryBackups> backups = Make(std::move(options));
  Await<MadeBackup> made;
  backups->Make(made.done());
  while (!std::filesystem::exists(root_ + "/backups/n1/lock")) std::this_thread::sleep_for(1ms);
  EXPECT_TRUE(backups->Stop(30s));
  EXPECT_TRUE(absl::IsCancelled(made.Get().status()));
  EXPECT_EQ(metrics_.regent_backup_failures_total.value(), 0u);
}

TEST_F(DirectoryBackupsTest, StopDoesNotWaitForADiskThatHangs) {
  HangingFiles files;
  DirectoryBackups backups(Options(0s), files, *store_, metrics_);
  Await<MadeBackup> made;
  backups.Make(made.done());
  files.hangs.get_future().wait();
  EXPECT_FALSE(backups.Stop(1ms));
  files.responds.set_value();
  EXPECT_TRUE(backups.Stop(30s));
  EXPECT_TRUE(absl::IsCancelled(made.Get().status()));
}

TEST_F(DirectoryBackupsTest, ADiskThatHangsDoesNotKeepTheFilesOfTheStore) {
  HangingFiles files;
  DirectoryBackups::Options options = Options(0s);
  options.patience = 10ms;
  DirectoryBackups backups(std::move(options), files, *store_, metrics_);
  Await<MadeBackup> made;
  backups.Make(made.done());
  files.hangs.get_future().wait();
  while (std::filesystem::exists(root_ + "/links")) std::this_thread::sleep_for(1ms);
  while (backups.status().failure.empty()) std::this_thread::sleep_for(1ms);
  EXPECT_THAT(backups.status().failure, HasSubstr("/backups does not respond"));
  files.responds.set_value();
  EXPECT_TRUE(absl::IsDeadlineExceeded(made.Get().status()));
}

TEST_F(DirectoryBackupsTest, TheBackupsOfAnotherClusterDoNotCount) {
  ASSERT_TRUE(MakeBackup(*Make(Options(0s))).ok());
  DirectoryBackups::Options options = Options(1h);
  options.source.cluster_id = 9;
  const std::unique_ptr<DirectoryBackups> backups = Make(std::move(options));
  backups->Start();
  EXPECT_FALSE(MakeBackup(*backups).ok());
  EXPECT_TRUE(backups->status().backups.empty());
  EXPECT_THAT(backups->status().failure, HasSubstr("has backups of the cluster 7, but this one is 9"));
}

// The links for `regent backup --to`, under virtual time.
class BackupLinksTest : public DirectoryBackupsTest {
 protected:
  BackupLinksTest() { links_.AddRoutes(routes_); }

  HttpResponse Post(const std::string& target) {
    HttpResponse response;
    routes_.Handle(Routes::Asker::kOperator, Request("POST", target),
                   [&](HttpResponse one) { response = std::move(one); });
    scheduler_.RunFor(1s);
    return response;
  }
  LinkedStore Create() { return DecodeLinkedStore(Post(kLinksPath).body).value(); }
  int Renew(const LinkedStore& linked) { return Post(kRenewLinksPath + ("?id=" + std::to_string(linked.id))).status; }
  static bool Exists(const LinkedStore& linked) {
    return std::filesystem::exists(linked.data_dir + "/" + linked.folder);
  }

  sim::Scheduler scheduler_{1};
  std::unique_ptr<sim::SimulatedLoop> loop_ = scheduler_.NewLoop("usage");
  BackupLinks links_{
      {Source(), files_, *store_, *loop_, root_, [this](uint64_t id) { return root_ + "/" + std::to_string(id); }}};
  Routes routes_;
};

TEST_F(BackupLinksTest, TheLinksExpireUnlessTheCommandRenewsThem) {
  const LinkedStore linked = Create();
  EXPECT_EQ(linked.facts.cluster_id, 7u);
  EXPECT_EQ(linked.member_name, "n1");
  for (int i = 0; i < 3; ++i) {
    scheduler_.RunFor(kLinksExpireAfter - 1min);
    EXPECT_EQ(Renew(linked), 200);
  }
  EXPECT_TRUE(Exists(linked));
  scheduler_.RunFor(kLinksExpireAfter);
  EXPECT_FALSE(Exists(linked));
  EXPECT_EQ(Renew(linked), 409);
}

TEST_F(BackupLinksTest, KilledCommandsNeitherFillTheDiskNorBlockTheNextOne) {
  const LinkedStore oldest = Create(), second = Create();
  for (size_t count = 2; count <= kLinkFoldersMax; ++count) Create();
  EXPECT_FALSE(Exists(oldest));
  EXPECT_EQ(Renew(oldest), 409);
  EXPECT_TRUE(Exists(second));
  Post(kDeleteLinksPath + ("?id=" + std::to_string(second.id)));
  EXPECT_FALSE(Exists(second));
}

TEST_F(BackupLinksTest, AMemberThatMayHaveTheWrongDataGivesNoLinks) {
  alarms_ = {{1, api::AlarmType::kCorrupt}};
  const HttpResponse response = Post(kLinksPath);
  EXPECT_THAT(response.body, HasSubstr("alarm CORRUPT"));
  EXPECT_FALSE(DecodeLinkedStore(response.body).has_value());
}

}  // namespace
}  // namespace regent::server
