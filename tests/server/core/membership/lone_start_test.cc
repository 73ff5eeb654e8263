// A member that starts without a quorum answers what it can, and never shows an older state than before its restart.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>

#include "api/contract/errors.h"
#include "server/core/membership/quorum_watch.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Returns the revision that a serializable read shows now; nullopt: it would wait for a leader.
std::optional<int64_t> Look(VirtualCluster& cluster, uint64_t id) {
  if (!cluster.up(id) || !cluster.node(id).ShowsState()) return std::nullopt;
  std::optional<int64_t> revision;
  cluster.node(id).Range({.key = "key", .serializable = true}, MonotonicTime::max(),
                         [&revision](absl::StatusOr<api::RangeResult> result) { revision = result->revision.value; });
  EXPECT_TRUE(revision.has_value()) << "a serializable read waits";
  return revision;
}

class LoneStartTest : public ::testing::Test {
 protected:
  void StartAlone(uint64_t id) {
    for (uint64_t other = 1; other <= 3; ++other) cluster_.Crash(other);
    cluster_.Restart(id);
  }
  void AwaitAll() {
    for (uint64_t id = 1; id <= 3; ++id) {
      if (!cluster_.up(id)) cluster_.Restart(id);
    }
    cluster_.AwaitLeader();
  }

  VirtualCluster cluster_{3};
  uint64_t leader_ = cluster_.AwaitLeader();
};

TEST_F(LoneStartTest, ItAnswersReadsOfItsOwnStateAndTheRestFailsInTime) {
  ASSERT_TRUE(cluster_.Put(leader_, "key", "value").ok());
  cluster_.RunFor(seconds(1));  // the leader raises the command format meanwhile
  const uint64_t alone = cluster_.AnyFollower();
  const std::optional<int64_t> seen = Look(cluster_, alone);
  StartAlone(alone);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.node(alone).ShowsState(); }, seconds(1)));
  EXPECT_EQ(Look(cluster_, alone), seen);
  EXPECT_FALSE(cluster_.node(alone).ready());
  const auto list = [&](bool linearizable) {
    return cluster_.Await<std::vector<api::Member>>([&](api::Done<std::vector<api::Member>> done) {
      cluster_.node(alone).MemberList(linearizable, MonotonicTime::max(), std::move(done));
    });
  };
  ASSERT_TRUE(list(false).ok());
  EXPECT_EQ(list(false)->size(), 3u);
  const MonotonicTime begun = cluster_.now();
  EXPECT_EQ(list(true).status(), api::ErrTimeout());
  EXPECT_EQ(cluster_.Count(alone).status(), api::ErrTimeout());
  EXPECT_EQ(cluster_.Put(alone, "lost", "value"), api::ErrTimeout());
  EXPECT_LT(cluster_.now() - begun, seconds(24));
  AwaitAll();
  EXPECT_TRUE(cluster_.Put(alone, "key", "again").ok());
}

// The log of the old leader contains a write that was never committed.
TEST_F(LoneStartTest, AnUncommittedEndOfTheLogIsNotShownAndDoesNotHideTheRest) {
  ASSERT_TRUE(cluster_.Put(leader_, "key", "value").ok());
  const std::optional<int64_t> seen = Look(cluster_, leader_);
  for (uint64_t id = 1; id <= 3; ++id) {
    if (id != leader_) cluster_.Crash(id);
  }
  cluster_.node(leader_).Propose(api::PutRequest{.key = "tail", .value = "value"}, MonotonicTime::max(), [](auto) {});
  cluster_.RunFor(seconds(8));
  StartAlone(leader_);
  ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.node(leader_).ShowsState(); }, seconds(1)));
  EXPECT_EQ(Look(cluster_, leader_), seen);
  AwaitAll();
  EXPECT_TRUE(cluster_.Put(leader_, "key", "again").ok());
}

TEST_F(LoneStartTest, AfterAKillInTheMiddleOfAWriteItWaitsForALeader) {
  ASSERT_TRUE(cluster_.Put(leader_, "key", "value").ok());
  const auto raft_index = [&] {
    return cluster_
        .Await<api::StatusResult>(
            [&](api::Done<api::StatusResult> done) { cluster_.node(leader_).Status(std::move(done)); })
        ->raft_index;
  };
  const uint64_t acknowledged = raft_index();
  StartAlone(leader_);
  cluster_.RunFor(seconds(8));
  EXPECT_FALSE(cluster_.node(leader_).ShowsState());
  EXPECT_GE(raft_index(), acknowledged) << "operators keep the member with the highest index";
  const auto read = cluster_.Await<api::RangeResult>([&](api::Done<api::RangeResult> done) {
    cluster_.node(leader_).Range({.key = "key", .serializable = true}, MonotonicTime::max(), std::move(done));
  });
  EXPECT_EQ(read.status(), api::ErrTimeout());
  AwaitAll();
  EXPECT_EQ(*cluster_.Count(leader_), 1);
}

TEST(LoneStart, AMemberThatNeverFollowedALeaderShowsNoEmptyStore) {
  VirtualCluster cluster(3);
  cluster.Crash(2);
  cluster.Crash(3);
  cluster.RunFor(seconds(5));
  EXPECT_FALSE(cluster.node(1).ShowsState());
  cluster.Crash(1);
  cluster.Restart(1);
  cluster.RunFor(seconds(5));
  EXPECT_FALSE(cluster.node(1).ShowsState());
}

// The flushed store has an entry of the leader's term already, and the log needs many turns to be applied.
TEST_F(LoneStartTest, AFollowerThatReturnsInTheSameTermShowsNoOlderState) {
  const uint64_t follower = cluster_.AnyFollower();
  cluster_.RunFor(seconds(1));
  cluster_.FilesWith(follower, "flushes the store");
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(cluster_.Put(follower, "key", std::string(1 << 20, 'v')).ok());
  const int64_t seen = cluster_.node(follower).CurrentHeader().revision.value;
  cluster_.Crash(follower);
  cluster_.Restart(follower);
  std::optional<int64_t> first;
  for (int i = 0; i < 1'000'000 && !first.has_value(); ++i) {
    cluster_.RunFor(microseconds(10));
    if (cluster_.node(follower).ShowsState()) first = cluster_.node(follower).CurrentHeader().revision.value;
  }
  EXPECT_EQ(first, seen);
}

// Members crash, restart and serve writes and reads all the time. Returns how often a member showed an older revision
// than before, in this process or an earlier one.
int StatesGoneBack(uint64_t seed, const NodeMutants& mutants, int* lone_looks) {
  VirtualCluster cluster(
      3, [&](NodeOptions& options) { options.mutants = mutants; }, seed);
  std::mt19937_64 random(seed);
  std::map<uint64_t, int64_t> newest;
  int gone_back = 0;
  const auto any = [&] { return 1 + random() % 3; };
  const auto look = [&] {
    for (uint64_t id = 1; id <= 3; ++id) {
      const std::optional<int64_t> revision = Look(cluster, id);
      if (!revision.has_value()) continue;
      if (!cluster.node(id).ready()) ++*lone_looks;
      if (*revision < newest[id]) ++gone_back;
      newest[id] = std::max(newest[id], *revision);
    }
  };
  cluster.AwaitLeader();
  for (int step = 0; step < 60; ++step) {
    const uint64_t id = any();
    const uint64_t choice = random() % 10;
    if (choice < 5 && cluster.up(id)) {
      cluster.node(id).Propose(api::PutRequest{.key = "key", .value = "value"}, MonotonicTime::max(), [](auto) {});
    } else if (choice < 7) {
      cluster.up(id) ? cluster.Crash(id) : cluster.Restart(id);
    } else if (choice == 7) {
      cluster.network().Isolate(id);
    } else if (choice == 8) {
      cluster.network().Heal();
    }
    // Mostly short moments, but sometimes long enough for a member without a leader to write its mark.
    if (random() % 8 == 0) cluster.RunFor(milliseconds(random() % 6000));
    for (uint64_t i = random() % 30; i > 0; --i) {
      cluster.RunFor(microseconds(200));
      look();
    }
  }
  return gone_back;
}

TEST(LoneStart, NoMemberEverShowsAnOlderStateThanBefore) {
  int lone_looks = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    ASSERT_EQ(StatesGoneBack(seed, {}, &lone_looks), 0) << "seed " << seed;
  }
  EXPECT_GT(lone_looks, 100);
}

TEST(LoneStart, AStartThatShowsTheFlushedStoreIsFound) {
  int gone_back = 0, lone_looks = 0;
  for (uint64_t seed = 1; seed <= 200 && gone_back == 0; ++seed) {
    gone_back = StatesGoneBack(seed, {.show_flushed_state = true}, &lone_looks);
  }
  EXPECT_GT(gone_back, 0);
}

// The mark of a member without a leader must be withdrawn in time:
//   1. A follower has an entry on its disk, and is cut off before it learns that the entry is committed.
//   2. After seconds without a leader it writes the mark, which names the entry before.
//   3. It reconnects to the same leader in the same term, applies the entry and shows it. Its log receives nothing new.
//   4. It is killed and starts alone.
bool GoesBackAfterALateCommit(Duration cut_off_after, const NodeMutants& mutants) {
  VirtualCluster cluster(3, [&](NodeOptions& options) { options.mutants = mutants; });
  const uint64_t leader = cluster.AwaitLeader();
  const uint64_t follower = cluster.AnyFollower();
  cluster.RunFor(seconds(1));
  cluster.node(leader).Propose(api::PutRequest{.key = "key", .value = "value"}, MonotonicTime::max(), [](auto) {});
  cluster.RunFor(cut_off_after);
  cluster.network().Isolate(follower);
  cluster.RunFor(seconds(4));
  const std::optional<int64_t> before = Look(cluster, follower);
  cluster.network().Heal();
  for (int i = 0; i < 20'000 && Look(cluster, follower) == before; ++i) cluster.RunFor(microseconds(100));
  const std::optional<int64_t> newest = Look(cluster, follower);
  for (uint64_t id = 1; id <= 3; ++id) cluster.Crash(id);
  cluster.Restart(follower);
  cluster.RunFor(seconds(1));
  const std::optional<int64_t> after = Look(cluster, follower);
  return after.has_value() && *after < *newest;
}

TEST(LoneStart, TheMarkIsTakenBackBeforeALateCommitShows) {
  int found = 0;
  for (microseconds moment(0); moment < milliseconds(2); moment += microseconds(50)) {
    EXPECT_FALSE(GoesBackAfterALateCommit(moment, {})) << moment.count() << " us";
    if (GoesBackAfterALateCommit(moment, {.keep_mark_when_applying = true})) ++found;
  }
  EXPECT_GT(found, 0) << "the planted bug is not found";
}

TEST(LoneStart, TheLogNamesThoseThatAreMissing) {
  EXPECT_EQ(JoinNames({"m2"}), "m2");
  EXPECT_EQ(JoinNames({"m2", "m3"}), "m2 and m3");
  EXPECT_EQ(JoinNames({"m2", "m3", "m4"}), "m2, m3 and m4");
}

}  // namespace
}  // namespace regent::server
