// How the progress of a copy is measured, and which members learn of it.
#include <gtest/gtest.h>

#include "server/core/replica/copy_meter.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

MonotonicTime SecondOfCopy(int second) { return MonotonicTime() + std::chrono::seconds(second); }

TEST(CopyMeterTest, TheBytesOfAnEarlierAttemptAreNoPartOfTheRate) {
  CopyMeter meter({{"a", 1000}, {"empty", 0}, {"b", 500}});
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(0)), (CopyProgress{1, 2, 0, 1500, 0}));
  meter.Reach(0, 900, SecondOfCopy(0));
  meter.Reach(2, 100, SecondOfCopy(2));
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(2)), (CopyProgress{1, 2, 1100, 1500, 100}));
  meter.Reach(0, 800, SecondOfCopy(3));  // a crash has cost some bytes
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(4)), (CopyProgress{1, 2, 800, 1500, 0}));
  meter.Reach(3, 0, SecondOfCopy(5));
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(5)), (CopyProgress{1, 2, 1500, 1500, 0}));
}

TEST(CopyMeterTest, TheRateFollowsTheLinkAndEndsWithAStall) {
  CopyMeter meter({storage::SnapshotFile{"a", 1'000'000}});
  uint64_t bytes = 0;
  for (int second = 0; second <= 80; ++second) meter.Reach(0, bytes += second <= 60 ? 1000 : 10, SecondOfCopy(second));
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(80)).bytes_per_second, 10u);
  meter.Reach(0, bytes, SecondOfCopy(89));  // a repeated request
  EXPECT_GT(meter.Read({1}, {2}, SecondOfCopy(89)).bytes_per_second, 0u);
  EXPECT_EQ(meter.Read({1}, {2}, SecondOfCopy(90)).bytes_per_second, 0u);
}

std::optional<CopyProgress> CopyToThirdSeenBy(VirtualCluster& cluster, uint64_t id) {
  const auto read = [&](api::Done<ClusterStatus> done) { cluster.node(id).control().ReadStatus(std::move(done)); };
  return cluster.Await<ClusterStatus>(read)->members[2].copy;
}

TEST(CopyProgressTest, AllMembersShowASnapshot) {
  constexpr double kRate = 100'000;
  VirtualCluster cluster(3, [](NodeOptions& options) {
    options.flush.entries_max = 50;
    options.flush.log_entries_kept = 10;
    options.snapshots = {.piece_bytes = 16 << 10, .rates = {.highest = static_cast<uint64_t>(kRate)}};
    options.raft.memory_tail_bytes_max = 64 << 10;
  });
  const uint64_t leader = cluster.AwaitLeader();
  cluster.RunFor(std::chrono::seconds(3));
  ASSERT_TRUE(
      cluster.Await<std::monostate>([&](auto done) { cluster.node(leader).MoveLeader(1, std::move(done)); }).ok());
  cluster.network().Isolate(3);
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(cluster.Put(1, "key", std::string(20'000, 'v')).ok());
    cluster.RunFor(std::chrono::milliseconds(100));
  }
  cluster.network().Heal();
  cluster.RunFor(std::chrono::seconds(20));
  for (const uint64_t id : {1, 2, 3}) {
    const std::optional<CopyProgress> copy = CopyToThirdSeenBy(cluster, id);
    ASSERT_TRUE(copy.has_value()) << id;
    EXPECT_EQ(copy->from, 1u);
    EXPECT_NEAR(static_cast<double>(copy->total_bytes), 4e6, 1e5);
    EXPECT_NEAR(static_cast<double>(copy->bytes_per_second), kRate, kRate / 10);
  }
  cluster.RunFor(std::chrono::seconds(40));
  EXPECT_EQ(cluster.snapshots_installed(3), 1);
  for (const uint64_t id : {1, 2, 3}) EXPECT_FALSE(CopyToThirdSeenBy(cluster, id).has_value()) << id;
}

}  // namespace
}  // namespace regent::server
