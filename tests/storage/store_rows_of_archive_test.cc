// The archive's commands and rows (storage/cluster/archive_rows.h).
#include <string>

#include "gtest/gtest.h"
#include "storage/cluster/archive_rows.h"
#include "storage/state/detached_store.h"
#include "storage/state/stored_row.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

using ArchiveKind = api::ArchiveRequest::Kind;

struct ArchivingStore : Store {
  ArchivingStore() { EXPECT_TRUE(Takes({ArchiveKind::kStart, 7, 0, "secret"})); }

  bool Takes(const api::ArchiveRequest& request) { return Apply(request).ok(); }
  bool TakesRestorePoint(uint64_t number, int64_t revision, uint64_t random = 0) {
    return Takes({ArchiveKind::kMark, 7, random,
                  EncodeRestorePointRow({.restore_point = {number, revision, 100}, .notes = {{99, revision}}})});
  }
  ArchiveState State() { return LoadArchive(engine()); }
  size_t CountArchiveRows() const {
    size_t count = 0;
    for (const auto& [row, value] : Rows()) {
      EXPECT_TRUE(ParseStoredRow(row, value).ok()) << row;
      if (row.starts_with(kArchiveRows)) ++count;
    }
    return count;
  }
};

TEST(ArchiveRows, TheCommandHasItsFrozenBytes) {
  const api::ArchiveRequest fork{ArchiveKind::kFork, 8, 9, "x"};
  const std::string bytes = EncodeCommand({.request = {1, 2}, .leader_term = 3, .body = fork});
  EXPECT_EQ(bytes, "\x07\x01\x02\x03\x1d\x05\x08\x09\x01x");
  EXPECT_EQ(std::get<api::ArchiveRequest>(DecodeCommand(bytes).value().body), fork);
}

TEST(ArchiveRows, RestorePointsFormAChainAcrossARestart) {
  ArchivingStore store;
  ASSERT_TRUE(store.TakesRestorePoint(1, store.Put("a", "1")));
  const RestorePoint first = store.State().newest.restore_point;
  ASSERT_TRUE(store.machine().Flush().ok());
  store.Crash();
  store.Put("a", "2");
  EXPECT_FALSE(store.TakesRestorePoint(1, 3));
  EXPECT_FALSE(store.TakesRestorePoint(3, 3));
  EXPECT_FALSE(store.TakesRestorePoint(2, 1));
  EXPECT_FALSE(store.TakesRestorePoint(2, 4));
  ASSERT_TRUE(store.TakesRestorePoint(2, 3));
  const RestorePointRow second = store.State().newest;
  EXPECT_TRUE(second.restore_point.Follows(first));
  EXPECT_EQ(second.from, 2);
  EXPECT_EQ(second.notes, (std::vector<TimeNote>{{99, 3}}));
  EXPECT_FALSE(second.users_changed);
  ASSERT_TRUE(store.Apply(api::AuthRequest{.kind = api::AuthRequest::Kind::kRoleAdd, .role = "r"}).ok());
  ASSERT_TRUE(store.TakesRestorePoint(3, 3));
  EXPECT_TRUE(store.State().newest.users_changed);
}

TEST(ArchiveRows, HistoriesThatHavePartedNeverShareARestorePointAgain) {
  ArchivingStore one, other;
  ASSERT_TRUE(one.TakesRestorePoint(1, 1, 5) && other.TakesRestorePoint(1, 1, 5));
  EXPECT_EQ(one.State().newest, other.State().newest);
  ASSERT_TRUE(one.TakesRestorePoint(2, 1, 5) && other.TakesRestorePoint(2, 1, 6));
  ASSERT_TRUE(one.TakesRestorePoint(3, 1, 5) && other.TakesRestorePoint(3, 1, 5));
  EXPECT_NE(one.State().newest.restore_point.id, other.State().newest.restore_point.id);
}

TEST(ArchiveRows, OnlyThePresentTimelineGoesOn) {
  ArchivingStore store;
  ASSERT_TRUE(store.TakesRestorePoint(1, 1));
  ASSERT_TRUE(store.Takes({ArchiveKind::kStart, 8, 7, "rotated"}));
  EXPECT_EQ(store.State().timeline, 7u);
  EXPECT_EQ(store.State().newest.restore_point.number, 1u);
  ASSERT_TRUE(store.Takes({ArchiveKind::kFork, 7, 9, "why"}));
  EXPECT_EQ(store.State().site, "rotated");
  EXPECT_EQ(store.State().incident, "why");
  EXPECT_EQ(store.State().newest, RestorePointRow());
  EXPECT_FALSE(store.TakesRestorePoint(1, 1));
  EXPECT_FALSE(store.Takes({ArchiveKind::kStop, 7}));
  ASSERT_TRUE(store.Takes({ArchiveKind::kStop, 9}));
  ASSERT_TRUE(store.Takes({ArchiveKind::kStart, 10, 9, "late"}));
  EXPECT_EQ(store.State().timeline, 10u);
}

TEST(ArchiveRows, TheFirstOfTwoStartsWins) {
  ArchivingStore store;
  EXPECT_FALSE(store.Takes({ArchiveKind::kStart, 8, 0, "another key"}));
  EXPECT_TRUE(store.Takes({ArchiveKind::kStart, 9, 0, "secret"}));
  EXPECT_EQ(store.State().timeline, 7u);
  EXPECT_EQ(store.State().site, "secret");
}

TEST(ArchiveRows, AProgressIsStoredWholeOrRefused) {
  ArchivingStore store;
  const ArchiveProgress progress{{1, 2, 3, 4, 5}, {6}, {7}, 8, 9, {{{10}, {11}}}, "error", 12, 13, 14, "warning"};
  const std::string data = EncodeArchiveProgress(progress);
  ASSERT_TRUE(store.Takes({ArchiveKind::kProgress, 7, 0, data}));
  for (size_t size = 0; size < data.size(); ++size)
    EXPECT_FALSE(store.Takes({ArchiveKind::kProgress, 7, 0, data.substr(0, size)})) << size;
  EXPECT_EQ(store.State().progress, progress);
}

TEST(ArchiveRows, TheRowsAreBoundedAndAStopOrARestoreRemovesThem) {
  ArchivingStore stopped, restored;
  for (uint64_t number = 1; number < kRestorePointsKept + 5; ++number)
    ASSERT_TRUE(stopped.TakesRestorePoint(number, 1));
  EXPECT_EQ(stopped.CountArchiveRows(), kRestorePointsKept + 2);
  ASSERT_TRUE(stopped.Takes({ArchiveKind::kStop, 7}));
  EXPECT_EQ(stopped.CountArchiveRows(), 0u);
  ASSERT_TRUE(DetachStore(restored.engine()).ok());
  EXPECT_EQ(restored.CountArchiveRows(), 0u);
}

}  // namespace
}  // namespace regent::storage
