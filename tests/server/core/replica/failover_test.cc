// A change of leader fails no request of a member that survives it, and each write takes effect exactly once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "api/contract/errors.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kChanges = 100;

class FailoverTest : public ::testing::Test {
 protected:
  FailoverTest() {
    const auto granted = cluster_.Propose(cluster_.AwaitLeader(), api::LeaseGrantRequest{.id = kLease, .ttl = 3600});
    EXPECT_TRUE(granted.ok());
  }

  // One request of each kind through each of the members. All puts through a member go to one key.
  void Request(const std::set<uint64_t>& members) {
    for (const uint64_t id : members) {
      Node& node = cluster_.node(id);
      const std::string key = "through " + std::to_string(id);
      const auto count = [this](const auto& result) {
        --waiting_;
        if (!result.ok()) errors_.insert(result.status().ToString());
      };
      waiting_ += 4;
      ++puts_[key];
      node.Propose(api::PutRequest{.key = key, .value = ""}, MonotonicTime::max(), count);
      node.Range({.key = key, .range_end = ""}, MonotonicTime::max(), count);
      node.LeaseKeepAlive(kLease, count);
      node.LeaseTimeToLive(kLease, false, count);
    }
  }

  // Requests of different ages are under way at the moment of `change`, and more follow until another member leads.
  void ChangeLeader(int round, const std::set<uint64_t>& members, const std::function<void()>& change) {
    const uint64_t before = cluster_.leader();
    for (int i = 0; i < 5; ++i) {
      Request(members);
      cluster_.RunFor(microseconds(50 + 10 * round));
    }
    change();
    for (Duration pause = microseconds(100); pause < seconds(3) && LeaderSeenBy(members, before); pause *= 2) {
      Request(members);
      cluster_.RunFor(pause);
    }
    ASSERT_TRUE(cluster_.RunUntil([&] { return waiting_ == 0 && !LeaderSeenBy(members, before); }));
    ASSERT_THAT(errors_, ::testing::IsEmpty()) << "in round " << round;
  }
  bool LeaderSeenBy(const std::set<uint64_t>& members, uint64_t leader) {
    return std::ranges::any_of(members, [&](uint64_t id) { return cluster_.LeaderSeenBy(id) == leader; });
  }

  void LoseLeaders(bool silently) {
    for (int round = 0; round < kChanges; ++round) {
      const uint64_t leader = cluster_.AwaitLeader();
      std::set<uint64_t> survivors = {1, 2, 3};
      survivors.erase(leader);
      ASSERT_NO_FATAL_FAILURE(ChangeLeader(
          round, survivors, [&] { silently ? cluster_.Pause(leader, seconds(60)) : cluster_.Crash(leader); }));
      if (silently) cluster_.Crash(leader);
      cluster_.Restart(leader);
    }
  }

  void ExpectEachPutOnce() {
    for (const auto& [key, puts] : puts_) {
      const api::Compare has_version{.result = api::Compare::Result::kEqual,
                                     .target = api::Compare::Target::kVersion,
                                     .key = key,
                                     .range_end = "",
                                     .number = puts,
                                     .value = ""};
      api::TxnRequest txn;
      txn.compare = {has_version};
      const auto result = cluster_.Propose(cluster_.AwaitLeader(), txn);
      ASSERT_TRUE(result.ok());
      EXPECT_TRUE(std::get<api::TxnResult>(*result).succeeded) << key << " lacks version " << puts;
    }
  }

  static constexpr api::LeaseId kLease{7};
  std::map<std::string, int64_t> puts_;
  std::set<std::string> errors_;
  int waiting_ = 0;
  VirtualCluster cluster_{3};
};

TEST_F(FailoverTest, TheLeaderIsKilled) {
  ASSERT_NO_FATAL_FAILURE(LoseLeaders(/*silently=*/false));
  ExpectEachPutOnce();
}

TEST_F(FailoverTest, TheLeaderLosesPower) {
  ASSERT_NO_FATAL_FAILURE(LoseLeaders(/*silently=*/true));
  ExpectEachPutOnce();
}

TEST_F(FailoverTest, TheLeaderHandsOver) {
  for (int round = 0; round < kChanges; ++round) {
    const uint64_t leader = cluster_.AwaitLeader(), successor = cluster_.AnyFollower();
    ASSERT_NO_FATAL_FAILURE(ChangeLeader(round, {1, 2, 3}, [&] {
      cluster_.node(leader).MoveLeader(successor, [](const auto& moved) { EXPECT_TRUE(moved.ok()); });
    }));
  }
  ExpectEachPutOnce();
}

TEST_F(FailoverTest, TheClientsOfALeaderThatIsCutOffForAWhileAreServedAfterwards) {
  const uint64_t leader = cluster_.AwaitLeader();
  cluster_.network().Isolate(leader);
  Request({leader});
  cluster_.RunFor(seconds(4));
  ASSERT_NE(cluster_.leader(), leader);
  cluster_.network().Heal();
  ASSERT_TRUE(cluster_.RunUntil([this] { return waiting_ == 0; }));
  EXPECT_THAT(errors_, ::testing::IsEmpty());
  ExpectEachPutOnce();
}

TEST_F(FailoverTest, WithoutANewLeaderEveryRequestEndsAtItsDeadline) {
  const uint64_t leader = cluster_.AwaitLeader(), follower = cluster_.AnyFollower();
  cluster_.network().Isolate(follower);
  Request({follower});
  ASSERT_TRUE(cluster_.RunUntil([this] { return waiting_ == 0; }, NodeOptions().request_timeout() + seconds(1)));
  EXPECT_THAT(errors_, ::testing::ElementsAre(api::ErrTimeout().ToString()));
  EXPECT_EQ(cluster_.leader(), leader);
}

TEST(FailoverWithLittleMemory, AWriteThatWasNotKeptReportsTheChange) {
  VirtualCluster cluster(3, [](NodeOptions& options) { options.proposals_waiting_bytes_max = 1500; });
  const uint64_t leader = cluster.AwaitLeader(), follower = cluster.AnyFollower();
  cluster.Pause(leader, seconds(60));
  std::map<std::string, absl::Status> answers;
  for (const std::string key : {"first", "second"}) {
    cluster.node(follower).Propose(api::PutRequest{.key = key, .value = std::string(1000, 'x')}, MonotonicTime::max(),
                                   [&answers, key](const auto& result) { answers[key] = result.status(); });
    cluster.RunFor(milliseconds(1));
  }
  ASSERT_TRUE(cluster.RunUntil([&] { return answers.size() == 2; }));
  EXPECT_EQ(answers["first"], absl::OkStatus());
  EXPECT_EQ(answers["second"], api::ErrLeaderChanged());
  EXPECT_EQ(cluster.Count(follower).value_or(0), 1);
}

}  // namespace
}  // namespace regent::server
