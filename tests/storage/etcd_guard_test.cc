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
