// Long leases expire however often the leader changes, and never before their TTL has passed since the last renewal.
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

// Returns what went wrong. Lease N is renewed at random in the first N minutes, and each leader stays for less than half of the TTL.
std::string RenewAmongChangingLeaders(uint64_t seed, NodeMutants mutants) {
  constexpr std::chrono::seconds kTtl(90);
  std::mt19937_64 random(seed);
  VirtualCluster cluster(
      3, [&](NodeOptions& options) { options.mutants = mutants; }, seed);
  cluster.AwaitLeader();
  cluster.RunFor(5s);
  const MonotonicTime begun = cluster.now();
  std::map<int64_t, MonotonicTime> renewed;
  for (int64_t id = 1; id <= 3; ++id) {
    renewed[id] = cluster.now();
    if (!cluster.Propose(1, api::LeaseGrantRequest{.id = {id}, .ttl = kTtl.count()}).ok()) return "a grant fails";
  }
  for (int round = 1; !renewed.empty(); ++round) {
    cluster.RunFor(std::chrono::seconds(1 + random() % 9));
    if (round % 4 == 0) {
      const uint64_t leader = cluster.AwaitLeader();
      cluster.Crash(leader);
      cluster.Restart(leader);
    }
    Node& node = cluster.node(1 + random() % 3);
    cluster.AwaitLeader();
    for (const auto& [key, at] : std::map(renewed)) {
      const api::LeaseId id{key};
      const auto left = cluster.Await<api::LeaseTimeToLiveResult>(
          [&](auto done) { node.LeaseTimeToLive(id, false, std::move(done)); });
      const MonotonicTime now = cluster.now();
      if (left.ok() && now + std::chrono::seconds(left->ttl + 2) < at + kTtl) return "a lease ends early";
      if (now - at > 2 * kTtl) return "a lease does not expire";
      if (left.ok() && left->ttl < 0) renewed.erase(key);
      if (now - begun > std::chrono::minutes(key) || random() % 4 != 0) continue;
      const auto renewal =
          cluster.Await<api::LeaseKeepAliveResult>([&](auto done) { node.LeaseKeepAlive(id, std::move(done)); });
      if (renewal.ok() && renewal->ttl > 0) renewed[key] = now;
    }
  }
  return "";
}

TEST(LeaseCheckpoints, KeepTheRemainingTimeAndNeverShortenIt) {
  for (uint64_t seed = 1; seed <= 4; ++seed) EXPECT_EQ(RenewAmongChangingLeaders(seed, {}), "") << "seed " << seed;
}

TEST(LeaseCheckpoints, EndWhenAMemberThatHasMissedARenewalContinuesAlone) {
  for (const std::optional<Recovery>& recovery : {std::optional<Recovery>(), std::optional(Recovery())}) {
    VirtualCluster cluster(3);
    cluster.AwaitLeader();
    ASSERT_TRUE(cluster.Propose(1, api::LeaseGrantRequest{.id = {1}, .ttl = 61}).ok());
    cluster.RunFor(54s);
    for (const uint64_t id : {1, 2, 3}) cluster.Crash(id);
    cluster.RestartForced(1, recovery);
    for (int starts = 0; starts < 2; ++starts) {
      cluster.AwaitLeader();
      const auto ask = [&](auto done) { cluster.node(1).LeaseTimeToLive({1}, false, std::move(done)); };
      EXPECT_GE(cluster.Await<api::LeaseTimeToLiveResult>(ask).value().ttl, 60);
      cluster.FilesWith(1, "flushes the store");
      cluster.Crash(1);
      cluster.Restart(1);
    }
  }
}

TEST(LeaseCheckpoints, ASleepOfTheNextLeaderDoesNotCount) {
  VirtualCluster cluster(3);
  const uint64_t leader = cluster.AwaitLeader();
  ASSERT_TRUE(cluster.Propose(leader, api::LeaseGrantRequest{.id = {1}, .ttl = 61}).ok());
  cluster.RunFor(14s);
  for (const uint64_t id : {1, 2, 3}) id == leader ? cluster.Crash(id) : cluster.Pause(id, 50s);
  cluster.RunFor(53s);
  Node& next = cluster.node(cluster.AwaitLeader());
  const auto ask = [&](auto done) { next.LeaseTimeToLive({1}, false, std::move(done)); };
  EXPECT_NEAR(cluster.Await<api::LeaseTimeToLiveResult>(ask).value().ttl, 44, 4);
}

TEST(LeaseCheckpoints, PlantedBugsAreFound) {
  EXPECT_EQ(RenewAmongChangingLeaders(1, {.makes_no_checkpoint = true}), "a lease does not expire");
  EXPECT_EQ(RenewAmongChangingLeaders(1, {.renews_past_checkpoint = true}), "a lease ends early");
}

}  // namespace
}  // namespace regent::server
