// Whole members with server/healing/history/history_guard.h.
#include <gtest/gtest.h>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

// Only its report shows whether a returning member has the last copy of writes that the cluster has lost.
TEST(HistoryGuardTest, NoSnapshotReplacesAStoreBeforeItsMemberHasReported) {
  VirtualCluster cluster(3, [](NodeOptions& options) {
    options.self_healing = true;
    options.flush.log_entries_kept = 1;
    options.raft.memory_tail_bytes_max = 64 << 10;
    options.flush.check_interval = options.flush.interval = std::chrono::milliseconds(100);
  });
  const uint64_t leader = cluster.AwaitLeader();
  cluster.RunFor(std::chrono::seconds(2));
  const uint64_t away = cluster.AnyFollower();
  cluster.Crash(away);
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(cluster.Put(leader, "key", std::string(100'000, 'v')).ok());
  cluster.RunFor(std::chrono::seconds(20));

  cluster.network().LoseReportsOf(away);
  cluster.Restart(away);
  cluster.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(cluster.snapshots_installed(away), 0);
  cluster.network().LoseReportsOf(0);
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.snapshots_installed(away) == 1; }));
}

}  // namespace
}  // namespace regent::server
