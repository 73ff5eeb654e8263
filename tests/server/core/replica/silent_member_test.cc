// A silent member takes no part in Raft, because the data of a member that was left behind may be moved away at any moment.
#include <gtest/gtest.h>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

TEST(SilentMemberTest, NeitherAcknowledgesWritesNorElectsALeader) {
  VirtualCluster cluster(3);
  const uint64_t leader = cluster.AwaitLeader();
  const uint64_t silent = cluster.AnyFollower();
  const uint64_t third = 6 - leader - silent;
  cluster.node(silent).SetSilent(true);
  EXPECT_TRUE(cluster.Put(leader, "key", "value").ok());
  cluster.Crash(third);
  EXPECT_FALSE(cluster.Put(leader, "key", "value").ok());
  cluster.Crash(leader);
  cluster.Restart(third);
  EXPECT_FALSE(cluster.RunUntil([&] { return cluster.leader() != 0; }));
  cluster.node(silent).SetSilent(false);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.leader() != 0; }));
}

// A sole voter needs neither a tick nor a message to win.
TEST(SilentMemberTest, EndsACampaignThatHasBegun) {
  VirtualCluster cluster(1);
  cluster.AwaitLeader();
  cluster.Crash(1);
  cluster.Restart(1);
  cluster.StallDisk(1, std::chrono::seconds(1));
  cluster.RunFor(std::chrono::milliseconds(10));
  cluster.node(1).SetSilent(true);
  EXPECT_FALSE(cluster.RunUntil([&] { return cluster.leader() != 0; }));
  cluster.node(1).SetSilent(false);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.leader() != 0; }));
}

}  // namespace
}  // namespace regent::server
