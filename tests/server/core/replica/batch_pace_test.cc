// Which writes a leader gathers, and for how long.
#include "server/core/replica/batch_pace.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// Its batches have taken `commit_time`, and the last one began at `now` beside two uncommitted writes.
BatchPace PaceAmongWriters(Duration commit_time, MonotonicTime& now) {
  BatchPace pace;
  for (uint64_t index = 1; index <= 200; ++index) {
    pace.OnBatch({index}, now);
    pace.OnCommitted({index}, now += commit_time);
  }
  pace.OnGathered(1, 2, now);
  pace.OnBatch({201}, now);
  return pace;
}

TEST(BatchPaceTest, AWaitEndsWhenTheExpectedWritesAreThere) {
  MonotonicTime now;
  BatchPace pace = PaceAmongWriters(microseconds(500), now);
  EXPECT_GT(pace.OnGathered(2, 0, now), Duration::zero());
  EXPECT_EQ(pace.OnGathered(3, 0, now), Duration::zero());
}

TEST(BatchPaceTest, FastMachinesWaitLessAndSlowOnesOnlyUpToTheLimit) {
  MonotonicTime now;
  BatchPace fast = PaceAmongWriters(microseconds(100), now);
  EXPECT_LE(fast.OnGathered(1, 0, now), microseconds(300));
  BatchPace slow = PaceAmongWriters(milliseconds(500), now);
  EXPECT_EQ(slow.OnGathered(1, 0, now), milliseconds(3));
}

TEST(BatchPaceTest, NeitherAWriteAfterAPauseNorALargeBatchWaits) {
  MonotonicTime now;
  BatchPace pace = PaceAmongWriters(milliseconds(5), now);
  EXPECT_EQ(pace.OnGathered(1, 1000, now += milliseconds(3)), Duration::zero());
  pace.OnBatch({1202}, now);
  EXPECT_GT(pace.OnGathered(15, 0, now), Duration::zero());
  EXPECT_EQ(pace.OnGathered(16, 0, now), Duration::zero());
}

class GatheredWrites : public ::testing::Test {
 protected:
  void SetUp() override { cluster_.RunFor(std::chrono::seconds(5)); }

  void Put(
      uint64_t member, std::function<void()> then = [] {}) {
    auto done = [this, begun = cluster_.now(), then = std::move(then)](const absl::StatusOr<api::WriteResult>& result) {
      EXPECT_TRUE(result.ok()) << result.status();
      longest_ = std::max(longest_, cluster_.now() - begun);
      ++answered_;
      then();
    };
    cluster_.node(member).Propose(api::PutRequest{.key = "key"}, MonotonicTime::max(), std::move(done));
  }
  void PutInTurn(int count) {
    if (count > 0) Put(leader_, [this, count] { PutInTurn(count - 1); });
  }
  // Returns the longest latency.
  Duration Await(int count) {
    EXPECT_TRUE(cluster_.RunUntil([&] { return answered_ == count; }));
    answered_ = 0;
    return std::exchange(longest_, {});
  }

  VirtualCluster cluster_{3};
  const uint64_t leader_ = cluster_.AwaitLeader();
  int answered_ = 0;
  Duration longest_{0};
};

TEST_F(GatheredWrites, ALoneClientNeverWaits) {
  PutInTurn(1);
  const Duration first = Await(1);
  PutInTurn(200);
  EXPECT_LT(Await(200), first * 3 / 2);
}

TEST_F(GatheredWrites, ClientsThatAwaitTheirAnswersShareBatchesAndLoseNoTime) {
  MonotonicTime begun = cluster_.now();
  PutInTurn(200);
  Await(200);
  const Duration alone = cluster_.now() - begun;
  const int syncs = cluster_.log_syncs(leader_);
  begun = cluster_.now();
  for (int client = 0; client < 4; ++client) {
    PutInTurn(200);
    cluster_.RunFor(microseconds(100));
  }
  Await(800);
  EXPECT_LT(cluster_.now() - begun, alone * 5 / 4);
  EXPECT_LT(cluster_.log_syncs(leader_) - syncs, 250);
}

TEST_F(GatheredWrites, IndependentWritesThroughAllMembersShareBatches) {
  const int syncs = cluster_.log_syncs(leader_);
  for (uint64_t write = 0; write < 900; ++write) {
    Put(1 + write % 3);
    cluster_.RunFor(microseconds(200));
  }
  EXPECT_LT(Await(900), milliseconds(4));
  EXPECT_LT(cluster_.log_syncs(leader_) - syncs, 300);
}

TEST_F(GatheredWrites, EachTakesEffectOnceIfTheLeaderHandsOverMeanwhile) {
  const int64_t revision = cluster_.store(leader_).view()->revision().value;
  const uint64_t next = cluster_.AnyFollower();
  for (uint64_t write = 0; write < 300; ++write) {
    Put(1 + write % 3);
    if (write == 150) cluster_.node(leader_).MoveLeader(next, [](const auto& moved) { EXPECT_TRUE(moved.ok()); });
    cluster_.RunFor(microseconds(50));
  }
  Await(300);
  EXPECT_EQ(cluster_.leader(), next);
  EXPECT_EQ(cluster_.store(next).view()->revision().value, revision + 300);
}

}  // namespace
}  // namespace regent::server
