// Results that exceed the memory for a response.
#include <gtest/gtest.h>

#include <string>

#include "api/contract/errors.h"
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
  EXPECT_TRUE(store.view()->ReadTxnWithin({.success = {all}}, 150'000).ok());
  EXPECT_EQ(store.view()->ReadTxnWithin({.success = {all, all}}, 150'000).status(), api::ErrResponseTooLarge());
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

}  // namespace
}  // namespace regent::storage
