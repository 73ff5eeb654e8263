// An engine that omits a row without an error must not cause a wrong answer, and a scan reads little that it does not need.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "storage/engine/keys.h"
#include "storage/engine/rocks_engine.h"
#include "storage/mvcc/key_tally.h"
#include "storage/mvcc/versions.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

absl::Status TallyOf(const Store& store) {
  KeyTally tally;
  for (const auto& [row, value] : store.Rows()) tally.Add(row, value);
  return tally.Check();
}

TEST(ScanDeathTest, AMissingKeyIsNoticed) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  Store store;
  for (int i = 0; i < 600; ++i) store.Put("k" + std::to_string(i), "value");
  store.Put("k1", "newer");
  store.Delete("k2");
  Batch lose;
  lose.Delete(VersionRow("k33x", {store.Put("k33x", "value"), 0}));
  EXPECT_TRUE(TallyOf(store).ok());
  store.engine().Write(lose);

  EXPECT_TRUE(absl::IsDataLoss(TallyOf(store)));
  api::RangeRequest all{.key = kFirstKey, .range_end = kNoEnd};
  EXPECT_DEATH(store.Range(all), "a scan has missed keys");
  EXPECT_DEATH(store.view()->Slice(all, SIZE_MAX).IgnoreError(), "a scan has missed keys");
  EXPECT_DEATH(store.Delete(kFirstKey, kNoEnd), "a scan has missed keys");
  all.sort_order = api::SortOrder::kDescend;
  EXPECT_DEATH(store.Range(all), "a scan has missed keys");
}

class CountingLargeRows final : public RowIterator {
 public:
  CountingLargeRows(std::unique_ptr<RowIterator> rows, int& count) : rows_(std::move(rows)), count_(count) {}

  void Seek(std::string_view row) override {
    rows_->Seek(row);
    Count();
  }
  void Next() override {
    rows_->Next();
    Count();
  }
  bool Valid() const override { return rows_->Valid(); }
  std::string_view row() const override { return rows_->row(); }
  std::string_view value() const override { return rows_->value(); }

 private:
  void Count() { count_ += Valid() && value().size() >= kBlobBytesMin ? 1 : 0; }

  const std::unique_ptr<RowIterator> rows_;
  int& count_;
};

// As with pods: most were deleted since the last compaction.
TEST(Scan, ReadsFewLargeValuesThatItDoesNotReturn) {
  Store store;
  int64_t revision = 0;
  for (int pod = 100; pod < 200; ++pod) {
    for (int version = 0; version < 5; ++version) revision = store.Put(std::to_string(pod), std::string(2000, 'v'));
    if (pod % 10 != 9) store.Delete(std::to_string(pod));
  }
  int read = 0, live = 0;
  VersionCursor cursor(
      std::make_unique<CountingLargeRows>(store.engine().Iterate(VersionRowsEnd(kNoEnd), Scope::kRange), read),
      KeyPrefix("1"), Through(revision));
  while (cursor.Next()) live += cursor.live() ? 1 : 0;
  EXPECT_EQ(live, 10);
  EXPECT_LE(read, 2 * live + 1);
}

}  // namespace
}  // namespace regent::storage
