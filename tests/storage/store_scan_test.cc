// An engine that omits a row without an error must not cause a wrong answer.
#include <gtest/gtest.h>

#include <string>

#include "storage/engine/keys.h"
#include "storage/mvcc/key_tally.h"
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

}  // namespace
}  // namespace regent::storage
