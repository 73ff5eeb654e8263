// When the leases of a whole node expire, under virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <utility>

#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

class LeaseExpiryTest : public ::testing::Test {
 protected:
  LeaseExpiryTest() { cluster_.AwaitLeader(); }

  api::LeaseTimeToLiveResult TimeToLive(api::LeaseId id) {
    const auto call = [&](auto done) { cluster_.node(1).LeaseTimeToLive(id, true, std::move(done)); };
    return cluster_.Await<api::LeaseTimeToLiveResult>(call).value();
  }
  size_t LeaseCount() {
    const auto call = [&](auto done) { cluster_.node(1).LeaseLeases(std::move(done)); };
    return cluster_.Await<api::LeaseLeasesResult>(call).value().leases.size();
  }
  static void AllowShortLeases(NodeOptions& options) {
    options.election_timeout = 200ms;
    options.heartbeat_interval = 20ms;
  }

  VirtualCluster cluster_{1, AllowShortLeases};
};

TEST_F(LeaseExpiryTest, ALeaseExpiresNotEarlyAndTakesItsKeysWithIt) {
  const MonotonicTime start = cluster_.now();
  const auto lease = std::get<api::LeaseGrantResult>(cluster_.Propose(1, api::LeaseGrantRequest{.ttl = 1}).value());
  EXPECT_GT(lease.id.value, 0);
  EXPECT_EQ(lease.ttl, 1);
  ASSERT_TRUE(cluster_.Propose(1, api::PutRequest{.key = "a", .lease = lease.id}).ok());
  EXPECT_EQ(TimeToLive(lease.id).granted_ttl, 1);
  EXPECT_THAT(TimeToLive(lease.id).keys, ::testing::ElementsAre("a"));
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.Count(1).value() == 0; }, 2s));
  EXPECT_GE(cluster_.now() - start, 1s);
  const auto renew = [&](auto done) { cluster_.node(1).LeaseKeepAlive(lease.id, std::move(done)); };
  EXPECT_EQ(cluster_.Await<api::LeaseKeepAliveResult>(renew).value().ttl, 0);
  EXPECT_EQ(TimeToLive(lease.id).ttl, -1);
}

TEST_F(LeaseExpiryTest, EndsOfLeasesThatAnAlarmRefusesAreTriedAgain) {
  api::AlarmRequest corrupt{.action = api::AlarmAction::kActivate, .member_id = 1, .alarm = api::AlarmType::kCorrupt};
  for (int id = 1; id <= 50; ++id) ASSERT_TRUE(cluster_.Propose(1, api::LeaseGrantRequest{.id = {id}, .ttl = 1}).ok());
  ASSERT_TRUE(cluster_.Propose(1, corrupt).ok());
  cluster_.RunFor(2s);
  const uint64_t applied = cluster_.store(1).applied().value;
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.store(1).applied().value >= applied + 2; })) << "no retries";
  EXPECT_EQ(LeaseCount(), 50u);
  corrupt.action = api::AlarmAction::kDeactivate;
  ASSERT_TRUE(cluster_.Propose(1, corrupt).ok());
  EXPECT_TRUE(cluster_.RunUntil([&] { return LeaseCount() == 0; }));
}

}  // namespace
}  // namespace regent::server
