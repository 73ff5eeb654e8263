// The time limits of tests/cluster/partitions.py, under virtual time.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

struct Partition {
  const char* name;
  bool sends;
  bool receives;
};

class PartitionTimesTest : public ::testing::TestWithParam<Partition> {
 protected:
  void CutOff(uint64_t id) {
    for (uint64_t other = 1; other <= cluster_.size(); ++other) {
      if (other != id && !GetParam().sends) cluster_.network().Cut(id, other);
      if (other != id && !GetParam().receives) cluster_.network().Cut(other, id);
    }
  }

  VirtualCluster cluster_{3};
  const uint64_t leader_ = cluster_.AwaitLeader();
};

INSTANTIATE_TEST_SUITE_P(Directions, PartitionTimesTest,
                         ::testing::Values(Partition{"Both", false, false}, Partition{"CannotSend", false, true},
                                           Partition{"CannotReceive", true, false}),
                         [](const auto& tested) { return tested.param.name; });

TEST_P(PartitionTimesTest, AnotherLeaderAcceptsWritesWithinFiveSeconds) {
  const MonotonicTime begun = cluster_.now();
  CutOff(leader_);
  uint64_t elected = 0;
  ASSERT_TRUE(cluster_.RunUntil([&] {
    elected = cluster_.leader();
    return elected != 0 && elected != leader_;
  }));
  EXPECT_TRUE(cluster_.Put(elected, "key", "value").ok());
  EXPECT_LT(cluster_.now() - begun, 5s);
}

TEST_P(PartitionTimesTest, AFollowerNeitherPausesWritesNorCausesAnElection) {
  const uint64_t follower = cluster_.AnyFollower();
  const uint64_t term = cluster_.node(leader_).CurrentHeader().raft_term;
  CutOff(follower);
  for (int step = 0; step < 150; ++step) {
    if (step == 120) cluster_.network().Heal();
    const MonotonicTime begun = cluster_.now();
    ASSERT_TRUE(cluster_.Put(leader_, "key", "value").ok());
    EXPECT_LT(cluster_.now() - begun, 150ms);
    cluster_.RunFor(100ms);
  }
  EXPECT_EQ(cluster_.Count(follower).value(), 1);
  EXPECT_EQ(cluster_.node(follower).CurrentHeader().raft_term, term);
}

}  // namespace
}  // namespace regent::server
