// The facts that a start finds on a disk, and the files of a repair.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/startup/start/survey.h"
#include "storage/disk/applied_file.h"
#include "storage/disk/checked_file.h"
#include "storage/disk/hex.h"
#include "storage/disk/layout.h"
#include "storage/disk/stored_mode.h"
#include "tests/support/memory_disk.h"

namespace regent::server {
namespace {

class SurveyTest : public ::testing::Test {
 protected:
  SurveyTest() {
    const auto folder = *storage::DataFolder::Open(disk_, {.data_dir = "/data"});
    EXPECT_TRUE(folder->Claim({.identity = {1, 2}, .name = "n1", .incarnation = 3}).ok());
    EXPECT_TRUE(disk_.Open(kSegment, storage::OpenMode::kCreateNew).ok());
    EXPECT_TRUE(disk_.CreateFolder(folder->store_path()).ok());
    EXPECT_TRUE(folder->Complete().ok());
    EXPECT_TRUE(folder->RequestRecovery(1000).ok());
    EXPECT_TRUE(WriteMemberFile(disk_, settings_, file_).ok());
  }

  StartFacts Facts(int64_t unix_seconds = 0) {
    StartFacts facts;
    UpdateFacts(Survey(disk_, settings_), settings_, unix_seconds, facts);
    return facts;
  }
  void Spoil(const std::string& path) {
    EXPECT_TRUE((*disk_.Open(path, storage::OpenMode::kExisting))->WriteAt(3, "#").ok());
  }

  static constexpr char kSegment[] = "/data/member/wal/0000000000000001.log";
  testing::MemoryDisk disk_;
  Settings settings_{.data_dir = "/data",
                     .initial_advertise_peer_urls = {Url::Tcp("https", "a", 1)},
                     .self_healing = true,
                     .member_file_dir = "/other",
                     .peer_auto_tls = true};
  MemberFile file_{
      .cluster_id = 1, .node_id = 2, .incarnation = 3, .private_key = "k", .peers = {{.id = 4, .key = "p"}}};
};

TEST_F(SurveyTest, ARequestToRecoverCountsForFiveMinutes) {
  for (const int now : {700, 1300}) EXPECT_EQ(Facts(now).recovery, RecoveryWish::kRecent);
  for (const int now : {699, 1301}) EXPECT_EQ(Facts(now).recovery, RecoveryWish::kOld);
}

TEST_F(SurveyTest, AMissingLogIsDamageOnlyIfItWasInTheDataDirectory) {
  ASSERT_TRUE(disk_.Remove(kSegment).ok());
  EXPECT_EQ(Facts().contents, Contents::kDamaged);
  settings_.wal_dir = "/wrong";
  EXPECT_EQ(Facts().contents, Contents::kMemberWithoutLog);
  settings_.wal_dir = "";
  file_.separate_log = 1;
  ASSERT_TRUE(WriteMemberFile(disk_, settings_, file_).ok());
  EXPECT_EQ(Facts().contents, Contents::kMemberWithoutLog);
}

TEST_F(SurveyTest, AStoreAloneIsNotAnEmptyDirectory) {
  for (const char* path : {kSegment, "/data/member/identity", "/data/member/store-current"})
    ASSERT_TRUE(disk_.Remove(path).ok());
  EXPECT_EQ(Facts().contents, Contents::kDamaged);
}

TEST_F(SurveyTest, AnUnknownFormatIsNoDamage) {
  ASSERT_TRUE(storage::ReplaceCheckedFile(disk_, "/data/member", "identity", "regent data folder\nformat 9\n").ok());
  EXPECT_EQ(Facts().contents, Contents::kUnusable);
}

TEST_F(SurveyTest, OneCopyOfTheMemberFileIsEnough) {
  Spoil("/data/membership-1");
  EXPECT_EQ(Facts().remembered, Remembered::kPeers);
  Spoil("/other/membership-2");
  EXPECT_EQ(Facts().remembered, Remembered::kNobodyToAsk);
}

TEST_F(SurveyTest, RestoredDataDoesNotGetTheOldMemberFile) {
  file_.incarnation = 5;
  ASSERT_TRUE(WriteMemberFile(disk_, settings_, file_).ok());
  EXPECT_EQ(Facts().remembered, Remembered::kAnotherMember);
}

TEST_F(SurveyTest, ANewTokenDoesNotOutdateTheMemberFile) {
  settings_.join = "10.0.0.1:2380/" + std::string(64, 'a');
  EXPECT_EQ(Facts().remembered, Remembered::kPeers) << "a node with data ignores it";
  settings_.data_dir = "/emptied";
  ASSERT_TRUE(disk_.CreateFolder(settings_.data_dir).ok());
  EXPECT_EQ(Facts().remembered, Remembered::kPeersAndNewToken);
  file_.role = MemberFile::Role::kSpare;
  ASSERT_TRUE(WriteMemberFile(disk_, settings_, file_).ok());
  EXPECT_EQ(Facts().remembered, Remembered::kPeersAndNewToken);
  file_.token = TokenDigest(settings_);
  ASSERT_TRUE(WriteMemberFile(disk_, settings_, file_).ok());
  EXPECT_EQ(Facts().remembered, Remembered::kSpare);
}

TEST_F(SurveyTest, AMemberFileIsCommittedIfTheNextStartReadsIt) {
  file_.node_id = 7;
  settings_.member_file_dir = "/missing/other";
  EXPECT_FALSE(WriteMemberFile(disk_, settings_, file_).ok());
  EXPECT_TRUE(CommitMemberFile(disk_, settings_, file_).ok());
  file_.node_id = 8;
  settings_.data_dir = "/missing/data";
  EXPECT_FALSE(CommitMemberFile(disk_, settings_, file_).ok());
}

TEST_F(SurveyTest, ADamagedModeKeepsTheDataPrivate) {
  EXPECT_FALSE(Survey(disk_, settings_).is_self_healing);
  ASSERT_TRUE(storage::StoreSelfHealing(disk_, "/data", true).ok());
  Spoil("/data/mode");
  EXPECT_TRUE(Survey(disk_, settings_).is_self_healing);
}

TEST_F(SurveyTest, OnlyDataThatTheClusterHasReplacedIsDeleted) {
  for (const char* aside : {"/data/member-1", "/data/member-2", "/data/member-3", "/data/member-4"})
    ASSERT_TRUE(disk_.CreateFolder(aside).ok());
  ASSERT_TRUE(disk_.Open("/data/member-1/identity", storage::OpenMode::kCreateNew).ok());  // member-4 stays empty
  ASSERT_TRUE(WriteDamageRecord(disk_, "/data/member-2", {DamageRecord::Kind::kUseless, "x"}).ok());
  ASSERT_TRUE(WriteDamageRecord(disk_, "/data/member-3", {DamageRecord::Kind::kReplaced, "x"}).ok());
  ASSERT_TRUE(DeleteReplacedData(disk_, settings_, DeleteWhen::kSpaceIsShort).ok());
  EXPECT_TRUE(*disk_.Exists("/data/member-3"));
  disk_.set_capacity(disk_.bytes_used());
  ASSERT_TRUE(DeleteReplacedData(disk_, settings_, DeleteWhen::kSpaceIsShort).ok());
  EXPECT_THAT(*disk_.List("/data"), ::testing::UnorderedElementsAre("member", "member-1", "member-2", "membership-1"));
}

// The node was on the other side of a split, whose recovery had skipped more terms.
TEST_F(SurveyTest, FormerDataOfALaterTermThanTheClustersIsKept) {
  const std::string aside = "/data/member-" + storage::ToHex(7);
  ASSERT_TRUE(disk_.CreateFolder(aside).ok());
  ASSERT_TRUE(WriteDamageRecord(disk_, aside, {DamageRecord::Kind::kReplaced, "x"}).ok());
  const std::string applied = layout::In(aside, layout::kApplied);
  ASSERT_TRUE(storage::WriteAppliedFile(disk_, applied, {{.member = 7, .term = 2005, .index = 1000}}).ok());
  ASSERT_TRUE(DeleteReplacedData(disk_, settings_, DeleteWhen::kAlways, {{.first = {620}, .term = {1005}}}).ok());
  EXPECT_TRUE(*disk_.Exists(aside));
  ASSERT_TRUE(DeleteReplacedData(disk_, settings_, DeleteWhen::kAlways, {{.first = {620}, .term = {2005}}}).ok());
  EXPECT_FALSE(*disk_.Exists(aside));
}

TEST(RepairDelay, GrowsFromTheFourthRepairToAnHourAndEndsAfterADay) {
  MemberFile file;
  constexpr int64_t kNow = 1'000'000;
  for (const int expected : {0, 0, 30, 60, 120, 240, 480, 960, 1920, 3600, 3600}) {
    CountRepair(kNow, file);
    EXPECT_EQ(RepairDelay(file, kNow).count(), expected);
  }
  EXPECT_EQ(RepairDelay(file, 0).count(), 0) << "the clock was reset";
  CountRepair(kNow + 24 * 3600, file);
  EXPECT_EQ(file.repairs, 1u);
}

}  // namespace

}  // namespace regent::server
