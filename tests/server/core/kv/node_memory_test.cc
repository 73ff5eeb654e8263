// Reads while the memory for responses is scarce, under virtual time.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <latch>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "server/base/runtime/pool.h"
#include "server/transport/http/stall_watch.h"
#include "tests/server/virtual_node.h"

namespace regent::server {
namespace {

class ScarceMemory : public ::testing::Test {
 protected:
  ScarceMemory() {
    EXPECT_TRUE(node_.Write(api::PutRequest{.key = "small", .value = "x"}).ok());
    EXPECT_TRUE(node_.Write(api::PutRequest{.key = "large", .value = std::string(100'000, 'x')}).ok());
  }
  void Get(const std::string& key) {
    node_.node().Range({.key = key}, MonotonicTime::max(), [this](const auto& result) { answer_ = result.status(); });
    node_.RunFor(std::chrono::seconds(1));
  }

  const std::shared_ptr<ResponseMemory> memory_ = std::make_shared<ResponseMemory>(16 << 20);
  ResponseMemory::Share unread_{*memory_, 12 << 20};
  std::optional<absl::Status> answer_;
  testing::MemoryDisk disk_;
  VirtualNode node_{disk_, {.options = {.response_memory = memory_}}};
};

TEST_F(ScarceMemory, ASmallReadIsServed) {
  Get("small");
  EXPECT_EQ(answer_, absl::OkStatus());
}

TEST_F(ScarceMemory, ALargeReadWaitsUntilThereIsMemory) {
  Get("large");
  EXPECT_EQ(answer_, std::nullopt);
  unread_.Set(0);
  node_.RunFor(std::chrono::milliseconds(20));
  EXPECT_EQ(answer_, absl::OkStatus());
}

TEST_F(ScarceMemory, ALargeReadIsRefusedInTheEnd) {
  Get("large");
  node_.RunFor(WaitingReads::kWaitMax);
  EXPECT_EQ(answer_, api::ErrNoResponseMemory());
}

TEST_F(ScarceMemory, TheOldestReadFailsWhenTooManyBytesWait) {
  Get("large");
  const api::RangeRequest long_request{.key = "large",
                                       .range_end = std::string(WaitingReads::kRequestBytesMax / 2, 'z')};
  node_.node().Range(long_request, MonotonicTime::max(), [](const auto&) {});
  EXPECT_EQ(answer_, std::nullopt);
  node_.node().Range(long_request, MonotonicTime::max(), [](const auto&) {});
  EXPECT_EQ(answer_, api::ErrNoResponseMemory());
}

class AmpleMemory : public ScarceMemory {
 protected:
  AmpleMemory() {
    unread_.Set(0);
    for (const char* key : {"list/1", "list/2", "list/3"})
      EXPECT_TRUE(node_.Write(api::PutRequest{.key = key, .value = std::string(100'000, 'x')}).ok());
  }
  void Start(int number, api::RangeRequest request) {
    node_.node().Range(std::move(request), MonotonicTime::max(), [this, number](const auto& result) {
      EXPECT_TRUE(result.ok()) << result.status();
      answered_.push_back(number);
    });
  }

  const api::RangeRequest list_{.key = "list/", .range_end = "list0"};
  std::vector<int> answered_;
};

TEST_F(AmpleMemory, LongScansLeaveTheThreadOfTheCallToOtherReads) {
  Start(1, list_);
  Start(2, {.key = "list/", .range_end = "list0", .keys_only = true});
  Start(3, {.key = "list/", .range_end = "list0", .limit = 1});
  Start(4, {.key = "small"});
  EXPECT_EQ(answered_, (std::vector{3, 4}));
  node_.RunFor(std::chrono::milliseconds(20));
  EXPECT_EQ(answered_, (std::vector{3, 4, 1, 2}));
}

TEST_F(AmpleMemory, LargeReadsRunInOrderUnlessMemoryHasBeenScarce) {
  for (int number = 1; number <= 6; ++number) Start(number, list_);
  node_.RunFor(std::chrono::milliseconds(20));
  EXPECT_EQ(std::exchange(answered_, {}), (std::vector{1, 2, 3, 4, 5, 6}));
  unread_.Set(12 << 20);
  for (int number = 1; number <= 3; ++number) Start(number, list_);
  node_.RunFor(std::chrono::milliseconds(20));
  unread_.Set(0);
  node_.RunFor(std::chrono::milliseconds(20));
  EXPECT_EQ(answered_, (std::vector{3, 2, 1}));
}

TEST(WaitingReads, FourRunAtOnceAndTheFifthWaits) {
  const ResponseMemory memory;
  Pool pool("reads", 8);
  WaitingReads reads(pool, memory);
  std::atomic<int> begun = 0;
  std::latch four_begun(4), may_end(1), all_ended(5);
  for (int i = 0; i < 5; ++i) {
    reads.Add(1, [&](const absl::Status&) {
      if (++begun <= 4) four_begun.count_down();
      may_end.wait();
      all_ended.count_down();
    });
  }
  four_begun.wait();
  std::this_thread::sleep_for(std::chrono::milliseconds(50));  // a fifth read would have begun by now
  EXPECT_EQ(begun, 4);
  may_end.count_down();
  all_ended.wait();
  pool.Stop();
}

TEST(StallWatch, AClientThatReadsAFewBytesHasAbandonedItsRangeAfterAMinute) {
  StallWatch watch;
  for (int second = 0; second <= 60; ++second) {
    EXPECT_FALSE(watch.abandoned());
    watch.OnSent(1000);
    watch.OnSecond(1 << 20);
  }
  EXPECT_TRUE(watch.abandoned());
  watch.OnSent(64 << 10);
  EXPECT_FALSE(watch.stalled());
}

TEST_F(ScarceMemory, AStopEndsTheWait) {
  Get("large");
  node_.node().Stop([] {});
  EXPECT_EQ(answer_, api::ErrStopped());
}

}  // namespace
}  // namespace regent::server
