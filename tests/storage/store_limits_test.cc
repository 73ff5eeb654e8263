// Results that exceed the memory for a response, and transactions that exceed the limit of work.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "api/contract/limits.h"
#include "storage/disk/formats.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

void PutTenLargeValues(Store& store) {
  for (int i = 0; i < 10; ++i) store.Put("k" + std::to_string(i), std::string(10'000, 'x'));
}

TEST(ResultLimit, AWriteHasTheSameEffectWithAnyLimit) {
  const api::RangeRequest all{.key = "k", .range_end = "l"};
  const api::TxnRequest txn{.success = {api::PutRequest{.key = "a"}, all, all,
                                        api::DeleteRangeRequest{.key = "k", .range_end = "l", .prev_kv = true},
                                        api::PutRequest{.key = "z"}}};
  Store unlimited;
  PutTenLargeValues(unlimited);
  ASSERT_TRUE(unlimited.Txn(txn).ok());
  for (const size_t limit : {0, 150'000, 250'000, 350'000}) {
    Store store({.result_bytes_max = limit});
    PutTenLargeValues(store);
    EXPECT_EQ(store.Txn(txn).status(), limit < 300'000 ? api::ErrResponseDropped() : absl::OkStatus());
    EXPECT_TRUE(store.Rows() == unlimited.Rows()) << limit;
  }
}

TEST(ResultLimit, CountsAllRangesOfATransaction) {
  Store store;
  PutTenLargeValues(store);
  const api::RangeRequest all{.key = "k", .range_end = "l"};
  EXPECT_TRUE(store.view()->ReadTxnWithin({.success = {all}}, {.held_bytes_max = 150'000}).ok());
  EXPECT_EQ(store.view()->ReadTxnWithin({.success = {all, all}}, {.held_bytes_max = 150'000}).status(),
            api::ErrResponseTooLarge());
}

TEST(ResultLimit, ASortHoldsOnlyWhatItReturns) {
  Store store;
  PutTenLargeValues(store);
  api::RangeRequest request{.key = "k", .range_end = "l", .sort_order = api::SortOrder::kDescend};
  const auto read = [&] { return store.view()->RangeWithin(request, {.held_bytes_max = 30'000}); };
  EXPECT_EQ(read().status(), api::ErrResponseTooLarge());
  request.limit = 2;
  EXPECT_EQ(KeysOf(read().value()), (std::vector<std::string>{"k9", "k8"}));
  request.limit = 0;
  request.keys_only = true;
  EXPECT_EQ(read().value().kvs.count(), 10);
}

constexpr int64_t kKeys = 1000;
constexpr int64_t kWorkLimit = api::kTxnWorkBase + 2 * kKeys;
constexpr size_t kPassesMax = kWorkLimit / (kKeys + api::kTxnRangeWork);

// The turn decides how the counts are divided into buckets.
void PutKeys(Store& store, uint8_t format, size_t turn_entries = 1) {
  ASSERT_TRUE(store.Apply(api::FormatRaiseRequest{.format = format}).ok());
  std::vector<raft::Entry> turn;
  for (int i = 0; i < kKeys; ++i) {
    const uint64_t index = store.machine().applied().value + turn.size() + 1;
    turn.push_back(Store::EntryOf(index, api::PutRequest{.key = "k" + std::to_string(i)}));
    if (turn.size() == turn_entries) store.ApplyTurn(std::exchange(turn, {}));
  }
}

// The first compare fails at its first key, so that an allowed transaction is quick.
api::TxnRequest Compares(size_t count) {
  return {.compare = std::vector<api::Compare>(count, {.key = "k", .range_end = "l"})};
}

TEST(WorkLimit, IsExactAndTheSameForReadsAndWritesWithAnyHistory) {
  for (const size_t turn_entries : {1, 1000}) {
    Store store;
    for (size_t i = 0; i < turn_entries; ++i) store.Put("k-deleted" + std::to_string(i), "");
    store.Delete("k", "l");
    PutKeys(store, kWorkLimitFormat, turn_entries);
    EXPECT_TRUE(store.Txn(Compares(kPassesMax)).ok());
    EXPECT_TRUE(store.view()->ReadTxn(Compares(kPassesMax)).ok());
    EXPECT_EQ(store.Txn(Compares(kPassesMax + 1)).status(), api::ErrTooMuchWork(kWorkLimit));
    EXPECT_EQ(store.view()->ReadTxn(Compares(kPassesMax + 1)).status(), api::ErrTooMuchWork(kWorkLimit));
  }
}

TEST(WorkLimit, AppliesToTheLogOnlyFromItsFormatOn) {
  api::TxnRequest txn = Compares(kPassesMax + 1);
  txn.failure.emplace_back(api::PutRequest{.key = "mark"});
  for (const uint8_t format : {kSparesFormat, kWorkLimitFormat}) {
    Store store;
    PutKeys(store, format);
    EXPECT_EQ(store.Txn(txn).ok(), format < kWorkLimitFormat);
    EXPECT_EQ(store.Get("mark").has_value(), format < kWorkLimitFormat);
  }
}

TEST(WorkLimit, CountsWhatEachOperationScans) {
  Store store;
  PutKeys(store, kWorkLimitFormat);
  // The operations are in the branch that is not taken.
  const auto allows = [&store](const api::RequestOp& operation, size_t count = kPassesMax + 1) {
    return store.Txn({.failure = std::vector<api::RequestOp>(count, operation)}).ok();
  };
  EXPECT_FALSE(allows(api::RangeRequest{.key = "k", .range_end = "l"}));
  EXPECT_FALSE(
      allows(api::RangeRequest{.key = "k", .range_end = "l", .limit = 1, .sort_order = api::SortOrder::kDescend}));
  EXPECT_FALSE(allows(api::DeleteRangeRequest{.key = "k", .range_end = "l"}));
  EXPECT_FALSE(allows(std::make_shared<const api::TxnRequest>(Compares(1))));
  EXPECT_TRUE(allows(api::RangeRequest{.key = "k", .range_end = "l", .limit = 500}));
  EXPECT_TRUE(allows(api::RangeRequest{.key = "k", .range_end = "l", .count_only = true}));
  EXPECT_TRUE(allows(api::DeleteRangeRequest{.key = "k99", .range_end = "l"}));
  const size_t ranges_max = kWorkLimit / api::kTxnRangeWork;
  EXPECT_FALSE(allows(api::RangeRequest{.key = "x", .range_end = "y"}, ranges_max + 1));
  EXPECT_TRUE(allows(api::RangeRequest{.key = "x"}, ranges_max + 1));
}

}  // namespace
}  // namespace regent::storage
