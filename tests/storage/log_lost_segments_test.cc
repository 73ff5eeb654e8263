// The log beside programs that truncate or delete its files: renaming, replacing lost segments, and starting anew behind a store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "storage/log/log_restart.h"
#include "tests/storage/log_workload.h"
#include "tests/support/memory_disk.h"

namespace regent::testing {
namespace {

using ::testing::Each;
using ::testing::EndsWith;

class LostSegments : public ::testing::Test {
 protected:
  static constexpr uint64_t kEntries = 12;

  LostSegments() {
    EXPECT_TRUE(disk_.CreateFolder(kTestFolder).ok());
    opened_ = OpenLog(disk_, SmallLogOptions());
    EXPECT_TRUE(log().SaveHardState({.term = {5}}).ok());
    for (uint64_t index = 1; index <= kEntries; ++index) Append(index);
    EXPECT_GT(SegmentPaths(disk_).size(), 2u);
  }

  storage::LogStore& log() { return *opened_.log; }
  void Append(uint64_t index) {
    const raft::Entry entry{.index = {index}, .term = {2}, .data = std::string(3000, 'x')};
    ASSERT_TRUE(log().Append({&entry, 1}).ok());
  }
  void Truncate(const std::string& path) {
    const auto file = disk_.Open(path, storage::OpenMode::kExisting).value();
    ASSERT_TRUE(file->Truncate(0).ok() && file->SyncData().ok());
  }
  void UseFormerNames() {
    opened_.log = nullptr;
    for (const std::string& path : SegmentPaths(disk_))
      ASSERT_TRUE(disk_.Rename(path, path.substr(0, path.rfind('.')) + ".log").ok());
    ASSERT_TRUE(disk_.SyncFolder(kTestFolder).ok());
    opened_ = OpenLog(disk_, SmallLogOptions());
  }
  // The log after a power failure.
  absl::StatusOr<storage::RecoveredLog> Recovered(bool keeps_unsynced = false) {
    const auto after = disk_.AfterCrash([keeps_unsynced](const UnsyncedPiece&) { return keeps_unsynced; });
    const OpenedLog opened = OpenLog(*after, SmallLogOptions());
    if (!opened.status.ok()) return opened.status;
    return opened.recovered;
  }

  MemoryDisk disk_;
  OpenedLog opened_;
};

TEST_F(LostSegments, RenamingKeepsAllEntriesAfterACrashAtAnyCall) {
  UseFormerNames();
  disk_.set_observer([this](uint64_t) {
    for (const bool keeps_unsynced : {false, true}) EXPECT_EQ(Recovered(keeps_unsynced)->last_index.value, kEntries);
  });
  ASSERT_TRUE(log().RenameSegments().ok());
  disk_.set_observer(nullptr);
  for (uint64_t index = kEntries + 1; index <= 2 * kEntries; ++index) Append(index);
  EXPECT_THAT(SegmentPaths(disk_), Each(EndsWith(".seg")));
  EXPECT_EQ(log().FindLostSegment(), "");
  EXPECT_EQ(Recovered()->last_index.value, 2 * kEntries);
}

TEST_F(LostSegments, AnEmptyFileUnderTheFormerNameIsNoSegment) {
  UseFormerNames();
  const std::vector<std::string> former = SegmentPaths(disk_);
  ASSERT_TRUE(log().RenameSegments().ok());
  for (const std::string& path : former) ASSERT_TRUE(disk_.Open(path, storage::OpenMode::kCreateNew).ok());
  EXPECT_EQ(Recovered(/*keeps_unsynced=*/true)->last_index.value, kEntries);
  ASSERT_TRUE(log().Release({kEntries}).ok());
  EXPECT_EQ(Recovered(/*keeps_unsynced=*/true)->last_index.value, kEntries);
}

TEST_F(LostSegments, ATruncatedSegmentIsFoundAlsoAfterFurtherWrites) {
  const std::string newest = SegmentPaths(disk_).back();
  Truncate(newest);
  ASSERT_TRUE(log().Settle(raft::Index{kEntries}).ok());
  EXPECT_EQ(log().FindLostSegment(), newest);
}

TEST_F(LostSegments, TheLogIsWholeOnlyWhenTheStoreHasTheLostEntries) {
  for (const std::string& path : SegmentPaths(disk_)) ASSERT_TRUE(disk_.Remove(path).ok());
  ASSERT_NE(log().FindLostSegment(), "");
  ASSERT_TRUE(log().ReplaceLostSegments({kEntries - 1}).ok());
  Append(kEntries + 1);
  Append(kEntries + 2);
  ASSERT_TRUE(log().ReplaceLostSegments({kEntries}).ok());
  EXPECT_NE(log().FindLostSegment(), "") << "the new segment has no base yet";
  ASSERT_TRUE(log().ReplaceLostSegments({kEntries + 1}).ok());
  EXPECT_EQ(log().FindLostSegment(), "");
  const storage::RecoveredLog recovered = Recovered().value();
  EXPECT_EQ(recovered.base_index.value, kEntries + 1);
  EXPECT_EQ(recovered.last_index.value, kEntries + 2);
}

// A shorter log that opens would let the member forget what it has acknowledged.
TEST_F(LostSegments, ACrashDuringTheReplacementNeverLeavesAShorterLog) {
  Truncate(SegmentPaths(disk_).back());
  ASSERT_NE(log().FindLostSegment(), "");
  disk_.set_observer([this](uint64_t) {
    for (const bool keeps_unsynced : {false, true}) {
      const absl::StatusOr<storage::RecoveredLog> found = Recovered(keeps_unsynced);
      EXPECT_TRUE(found.ok() ? found->last_index.value == kEntries : absl::IsDataLoss(found.status()));
    }
  });
  ASSERT_TRUE(log().ReplaceLostSegments({kEntries}).ok());
  const storage::RecoveredLog recovered = Recovered().value();
  EXPECT_EQ(recovered.last_term.value, 2u);
  EXPECT_EQ(recovered.hard_state.term.value, 5u);
}

TEST_F(LostSegments, ARestartedLogKeepsTheTermAndTheFormerSegments) {
  opened_.log = nullptr;
  const std::vector<std::string> former = SegmentPaths(disk_);
  const std::string first = disk_.Content(former.front());
  Truncate(former.back());
  for (int attempt = 0; attempt < 2; ++attempt)
    ASSERT_TRUE(storage::RestartLog(disk_, kTestFolder, kTestIdentity, SmallLogOptions(), {{2}, {7}}, {3}).ok());
  const storage::RecoveredLog recovered = Recovered().value();
  EXPECT_EQ(recovered.base_index.value, 7u);
  EXPECT_EQ(recovered.last_index.value, 7u);
  EXPECT_EQ(recovered.hard_state.term.value, 5u);
  EXPECT_EQ(disk_.Content(former.front() + ".damaged"), first);
}

}  // namespace
}  // namespace regent::testing
