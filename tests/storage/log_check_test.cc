// The checks of a log that is in use, and the file of the applied entries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "storage/disk/applied_file.h"
#include "tests/storage/log_workload.h"

namespace regent::testing {
namespace {

class LogCheckTest : public ::testing::Test {
 protected:
  LogCheckTest() {
    EXPECT_TRUE(disk_.CreateFolder(kTestFolder).ok());
    opened_ = OpenLog(disk_, SmallLogOptions());
    EXPECT_TRUE(opened_.log->SaveHardState({.term = {1}}).ok());
  }
  void Flip(const std::string& path, size_t at) {
    disk_.Damage(path, at, std::string(1, static_cast<char>(disk_.Content(path)[at] ^ 4)));
  }

  MemoryDisk disk_;
  OpenedLog opened_;
};

TEST_F(LogCheckTest, FindsDamageInEveryEntryAndNamesTheFile) {
  const auto text = [](uint64_t index) { return "entry " + std::to_string(index) + std::string(900, '.'); };
  for (uint64_t index = 1; index <= 40; ++index) {
    const raft::Entry entry{.index = {index}, .term = {1}, .data = text(index)};
    ASSERT_TRUE(opened_.log->Append({&entry, 1}).ok());
  }
  ASSERT_GT(SegmentPaths(disk_).size(), 1u);
  int found = 0;
  for (const std::string& path : SegmentPaths(disk_)) {
    for (uint64_t index = 1; index <= 40; ++index) {
      const size_t at = disk_.Content(path).find(text(index));
      if (at == std::string::npos) continue;
      Flip(path, at);
      const absl::Status checked = storage::Finish(*opened_.log->Check());
      found += absl::IsDataLoss(checked) ? 1 : 0;
      EXPECT_THAT(std::string(checked.message()), ::testing::HasSubstr(path));
      Flip(path, at);
    }
  }
  EXPECT_EQ(found, 40);
  EXPECT_TRUE(storage::Finish(*opened_.log->Check()).ok());
}

TEST_F(LogCheckTest, WritesDamagedCopiesOfTermAndVoteAgain) {
  EXPECT_FALSE(*opened_.log->MendHardState());
  Flip("/wal/term-and-vote-2", 20);
  ASSERT_TRUE(disk_.Remove("/wal/term-and-vote-1").ok());
  EXPECT_TRUE(*opened_.log->MendHardState());
  opened_.log = nullptr;
  opened_ = OpenLog(disk_, SmallLogOptions());
  ASSERT_TRUE(opened_.status.ok()) << opened_.status;
  EXPECT_EQ(opened_.recovered.hard_state.term.value, 1u);
}

TEST_F(LogCheckTest, TheAppliedEntriesAreWholeOrEmpty) {
  const std::vector<storage::AppliedEntry> two = {{1, 2, 3}, {UINT64_MAX, 5, 6}}, one = {{1, 2, 4}};
  EXPECT_THAT(storage::ReadAppliedFile(disk_, "/wal/applied"), ::testing::IsEmpty());
  for (const auto& entries : {two, one}) {
    ASSERT_TRUE(storage::WriteAppliedFile(disk_, "/wal/applied", entries).ok());
    EXPECT_EQ(storage::ReadAppliedFile(*disk_.AfterCrash([](const UnsyncedPiece&) { return false; }), "/wal/applied"),
              entries);
  }
  for (size_t at = 0; at < storage::EncodeApplied(one).size(); ++at) {
    Flip("/wal/applied", at);
    EXPECT_THAT(storage::ReadAppliedFile(disk_, "/wal/applied"), ::testing::IsEmpty()) << at;
    Flip("/wal/applied", at);
  }
}

}  // namespace
}  // namespace regent::testing
