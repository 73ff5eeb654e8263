// The full disk of one member raises no alarm, however that member becomes the leader.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

void ExpectWritesWithout(VirtualCluster& cluster, uint64_t full) {
  cluster.RunFor(std::chrono::seconds(10));
  const uint64_t leader = cluster.AwaitLeader();
  EXPECT_NE(leader, full);
  EXPECT_TRUE(cluster.store(leader).Alarms().empty());
  EXPECT_TRUE(cluster.Put(leader, "key", "value").ok());
}

TEST(SpaceAlarm, AMemberThatStartsWithAFullDiskRaisesNone) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    for (uint64_t full = 1; full <= 3; ++full) {
      SCOPED_TRACE(seed);
      VirtualCluster cluster(3, nullptr, seed);
      cluster.FillDisk(full);
      ExpectWritesWithout(cluster, full);
    }
  }
}

TEST(SpaceAlarm, AMemberWithAFullDiskGivesUpTheLeadershipEveryTime) {
  VirtualCluster cluster(3);
  const uint64_t full = cluster.AwaitLeader();
  cluster.FillDisk(full);
  ExpectWritesWithout(cluster, full);
  int moves = 0;
  for (int round = 0; round < 3; ++round) {
    cluster.node(cluster.leader()).MoveLeader(full, [&](const auto& moved) { moves += moved.ok() ? 1 : 0; });
    ExpectWritesWithout(cluster, full);
  }
  EXPECT_EQ(moves, 3);
}

}  // namespace
}  // namespace regent::server
