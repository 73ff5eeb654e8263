#include "storage/disk/etcd_guard.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "storage/disk/data_folder.h"
#include "tests/support/memory_disk.h"

namespace regent::storage {
namespace {

using regent::testing::DiskFault;
using regent::testing::MemoryDisk;
using regent::testing::UnsyncedPiece;

constexpr char kNote[] = "/this-data-belongs-to-regent-start-regent-not-etcd";
constexpr char kStore[] = "/data/member/snap/db";

// A Regent data directory with the log in a separate directory.
const DataPlaces kPlaces{.data = "/data", .wal = "/log"};
const std::vector<std::string> kNames = {"/data/proxy", std::string("/data") + kNote,
                                         std::string("/data/member/snap/db") + kNote,
                                         std::string("/log") + kNote + ".wal"};

std::unique_ptr<MemoryDisk> NewDirectory() {
  auto disk = std::make_unique<MemoryDisk>();
  for (const std::string folder : {"/data", "/data/member", "/data/member/snap", "/log"}) {
    EXPECT_TRUE(disk->CreateFolder(folder).ok());
  }
  return disk;
}

void CreateEmpty(Files& files, const std::string& path) { ASSERT_TRUE(files.Open(path, OpenMode::kCreateNew).ok()); }

TEST(EtcdGuard, AddsEveryNameOnceAndDurably) {
  const std::unique_ptr<MemoryDisk> disk = NewDirectory();
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  const std::unique_ptr<MemoryDisk> after = disk->AfterCrash([](const UnsyncedPiece&) { return false; });
  for (const std::string& name : kNames) EXPECT_TRUE(*after->Exists(name)) << name;
  const uint64_t calls = after->calls();
  EXPECT_EQ(*KeepEtcdOut(*after, kPlaces), "");
  EXPECT_EQ(after->calls(), calls);
}

TEST(EtcdGuard, ItsNamesAreNotTakenForEtcdsData) {
  const std::unique_ptr<MemoryDisk> disk = NewDirectory();
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_FALSE(*HoldsEtcdLog(*disk, kPlaces));
  EXPECT_FALSE(*HoldsEtcdStore(*disk, kPlaces));
  CreateEmpty(*disk, "/log/0000000000000000-0000000000000000.wal");
  EXPECT_TRUE(*HoldsEtcdLog(*disk, kPlaces));
}

// An etcd refused to start in the directory of an older Regent, which had no guard, and left an empty store there.
TEST(EtcdGuard, AStoreOfEtcdIsLeftAlone) {
  const std::unique_ptr<MemoryDisk> disk = NewDirectory();
  CreateEmpty(*disk, "/data/member/snap/db");
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_TRUE(*HoldsEtcdStore(*disk, kPlaces));
  EXPECT_TRUE(*disk->Exists(kNames.back()));
}

// A complete data directory, whose guard was added before it became complete. Version 0.3.0 leaves it so.
std::unique_ptr<MemoryDisk> JoinedDirectory() {
  std::unique_ptr<MemoryDisk> disk = NewDirectory();
  for (const char* parent : {"/", "/data", "/data/member"}) EXPECT_TRUE(disk->SyncFolder(parent).ok());
  const std::unique_ptr<DataFolder> folder =
      *DataFolder::Open(*disk, {.data_dir = kPlaces.data, .wal_dir = kPlaces.wal});
  EXPECT_TRUE(folder->Claim({.identity = {.cluster_id = 1, .node_id = 2}, .name = "n"}).ok());
  EXPECT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_TRUE(disk->List(kStore).ok()) << "a node that has not joined has the file";
  EXPECT_TRUE(folder->Complete().ok());
  return disk;
}

bool HasOwnFile(Files& files) {
  return *files.Exists(kStore) && !files.List(kStore).ok() && !*HoldsEtcdStore(files, kPlaces);
}

TEST(EtcdGuard, AMemberGetsItsFileAfterAnyCrashAndNeverAnEmptyOne) {
  for (uint64_t call = 1;; ++call) {
    const std::unique_ptr<MemoryDisk> disk = JoinedDirectory();
    disk->FailCalls(disk->calls() + call, 1, DiskFault::kIoError);
    const bool has_ended = KeepEtcdOut(*disk, kPlaces).ok();
    for (unsigned kept = 0; kept < 32; ++kept) {
      unsigned piece = 0;
      const auto after = disk->AfterCrash([&](const UnsyncedPiece&) { return (kept >> (piece++ % 5) & 1U) != 0; });
      EXPECT_FALSE(*HoldsEtcdStore(*after, kPlaces)) << call << " " << kept;
      EXPECT_TRUE(HasOwnFile(*after) || !has_ended) << call << " " << kept;
      ASSERT_EQ(*KeepEtcdOut(*after, kPlaces), "");
      EXPECT_TRUE(HasOwnFile(*after)) << call << " " << kept;
    }
    if (disk->faults_injected() == 0) break;
  }
}

TEST(EtcdGuard, AMemberReplacesItsDamagedFileButNoStoreOfEtcd) {
  const std::unique_ptr<MemoryDisk> disk = JoinedDirectory();
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  ASSERT_TRUE((*disk->Open(kStore, OpenMode::kExisting))->Truncate(0).ok());
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_TRUE(HasOwnFile(*disk));
  ASSERT_TRUE((*disk->Open(kStore, OpenMode::kExisting))->WriteAt(0, "damage").ok());
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_TRUE(HasOwnFile(*disk));
  ASSERT_TRUE((*disk->Open(kStore, OpenMode::kExisting))->WriteAt(16, "\xed\xda\x0c\xed").ok());
  ASSERT_EQ(*KeepEtcdOut(*disk, kPlaces), "");
  EXPECT_TRUE(*HoldsEtcdStore(*disk, kPlaces));
}

TEST(EtcdGuard, AFullDiskIsToldAndTheNextStartAddsWhatIsMissing) {
  for (uint64_t call = 1;; ++call) {
    const std::unique_ptr<MemoryDisk> disk = NewDirectory();
    disk->FailCalls(disk->calls() + call, 1, DiskFault::kNoSpace);
    const absl::StatusOr<std::string> lacking = KeepEtcdOut(*disk, kPlaces);
    if (disk->faults_injected() == 0) break;
    EXPECT_TRUE(!lacking.ok() || !lacking->empty()) << call;
    EXPECT_EQ(*KeepEtcdOut(*disk, kPlaces), "") << call;
    for (const std::string& name : kNames) EXPECT_TRUE(*disk->Exists(name)) << name << " after a failure of " << call;
  }
}

// After a failed sync the state of the disk is unknown, and the node must not start.
TEST(EtcdGuard, ADiskThatFailsIsAnError) {
  for (uint64_t call = 1;; ++call) {
    const std::unique_ptr<MemoryDisk> disk = NewDirectory();
    disk->FailCalls(disk->calls() + call, 1, DiskFault::kIoError);
    const absl::Status added = KeepEtcdOut(*disk, kPlaces).status();
    if (disk->faults_injected() == 0) break;
    EXPECT_FALSE(added.ok()) << call;
    EXPECT_EQ(disk->calls(), 4 + call) << "it went on after the failure";
  }
}

}  // namespace
}  // namespace regent::storage
