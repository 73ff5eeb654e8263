// Bugs of other clusters, tested on members under virtual time. tests/regress/table describes the bug of each number.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "raft/configuration.h"
#include "server/core/replica/snapshot_receiver.h"
#include "storage/state/command.h"
#include "tests/regress/planted_bug.h"
#include "tests/server/core/replica/snapshot_offers.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

NodeMutants PlantedInNode() {
  const std::string bug = regress::PlantedBug();
  NodeMutants mutants;
  mutants.receive_while_installing = bug == "receive_while_installing";
  mutants.member_list_local = bug == "member_list_local";
  mutants.promote_unready = bug == "promote_unready";
  mutants.lead_with_stalled_disk = bug == "lead_with_stalled_disk";
  return mutants;
}

// The leader changes, and the new one offers a newer snapshot. It replaces a snapshot that is still being received, but
// not one that is complete and about to be installed.
TEST(SnapshotReceiverRegression, RK15_ANewerSnapshotDoesNotTouchTheOneThatIsBeingInstalled) {
  sim::Scheduler scheduler(1);
  const auto loop = scheduler.NewLoop("raft"), pool = scheduler.NewLoop("pool");
  regent::testing::MemoryDisk disk;
  ASSERT_TRUE(disk.CreateFolder("/snap").ok());
  auto store = std::make_shared<storage::MemoryDisk>();
  regent::testing::MemorySnapshots snapshots(disk, store, 1);
  Metrics metrics;
  SnapshotReceiver* receiving = nullptr;
  SnapshotOffers offers(disk, receiving);
  const SnapshotSeams seams{
      .raft_loop = *loop, .background = *pool, .transport = offers, .metrics = metrics, .snapshots = &snapshots};
  std::vector<uint64_t> arrived;
  SnapshotReceiver receiver({3}, seams, PlantedInNode(),
                            {.wanted = [](raft::Index) { return true; },
                             .arrived =
                                 [&](const raft::Message& message) {
                                   arrived.push_back(std::get<raft::InstallSnapshot>(message.body).index.value);
                                 }});
  receiving = &receiver;
  const auto run = [&](int turns) {
    for (int turn = 0; turn < turns; ++turn) {
      scheduler.RunFor(milliseconds(10));
      offers.Deliver();
    }
  };
  const storage::SnapshotFacts first = offers.Make(1, 10), second = offers.Make(2, 20), third = offers.Make(3, 30);
  receiver.OnOffer({1}, offers.Offer(1, first));
  run(2);
  scheduler.RunFor(milliseconds(10));              // the received pieces are written
  receiver.OnOffer({2}, offers.Offer(2, second));  // newer, and the first one is incomplete
  run(400);
  ASSERT_EQ(arrived, std::vector<uint64_t>{20});
  receiver.OnOffer({1}, offers.Offer(3, third));  // the core is installing the second one
  run(400);
  EXPECT_EQ(arrived, std::vector<uint64_t>{20}) << "a newer snapshot was received during an installation";
  const auto engine = snapshots.SwitchToReceived();
  ASSERT_TRUE(engine.ok()) << engine.status();
  EXPECT_EQ(*storage::ReadSnapshotFacts(**engine), second) << "not the snapshot that the core is installing";
  receiver.OnInstalled(true);
  receiver.OnOffer({1}, offers.Offer(3, third));
  run(400);
  EXPECT_EQ(arrived, (std::vector<uint64_t>{20, 30})) << "after the installation the next one is accepted";
}

class ClusterRegression : public ::testing::Test {
 protected:
  ClusterRegression() { leader_ = cluster_.AwaitLeader(); }

  VirtualCluster cluster_{3, [](NodeOptions& options) {
                            options.strict_reconfiguration = false;
                            options.raft.pre_vote = regress::PlantedBug() != "no_pre_vote";
                            options.mutants = PlantedInNode();
                          }};
  uint64_t leader_ = 0;
};

TEST_F(ClusterRegression, RK31_AListOfMembersIsNoOlderThanTheQuestion) {
  const uint64_t follower = cluster_.AnyFollower();
  const api::MemberAddRequest add{.peer_urls = {"http://10.0.0.9:2380"}, .is_learner = true};
  cluster_.network().Cut(leader_, follower);
  ASSERT_TRUE(cluster_.Propose(leader_, add).ok());
  std::optional<absl::StatusOr<std::vector<api::Member>>> list;
  cluster_.node(follower).MemberList(true, MonotonicTime::max(), [&](auto result) { list = std::move(result); });
  cluster_.RunFor(milliseconds(300));
  cluster_.network().Heal();
  ASSERT_TRUE(cluster_.RunUntil([&] { return list.has_value(); }));
  EXPECT_TRUE(!list->ok() || (*list)->size() == 4u) << "the member list is older than the request";
}

TEST_F(ClusterRegression, RK44_WhoWasAwayComesBackWithoutAnElection) {
  const uint64_t away = cluster_.AnyFollower();
  const uint64_t term = cluster_.node(leader_).CurrentHeader().raft_term;
  cluster_.network().Isolate(away);
  for (int i = 0; i < 30; ++i) {
    ASSERT_TRUE(cluster_.Put(leader_, "key" + std::to_string(i), "value").ok());
    cluster_.RunFor(seconds(1));
  }
  cluster_.network().Heal();
  cluster_.RunFor(seconds(10));
  EXPECT_EQ(cluster_.leader(), leader_) << "a returning member deposed the leader";
  EXPECT_EQ(cluster_.node(leader_).CurrentHeader().raft_term, term) << "an unnecessary election";
  EXPECT_EQ(*cluster_.Count(away), 30);
}

TEST_F(ClusterRegression, RK45_ALearnerThatHasNotStartedGetsNoVote) {
  const auto added =
      cluster_.Propose(leader_, api::MemberAddRequest{.peer_urls = {"http://10.0.0.9:2380"}, .is_learner = true});
  ASSERT_TRUE(added.ok()) << added.status();
  for (const api::Member& member : std::get<api::MembersResult>(*added).members) {
    if (!member.is_learner) continue;
    EXPECT_EQ(cluster_.Propose(leader_, api::MemberPromoteRequest{.id = member.id}).status(), api::ErrLearnerNotReady())
        << "a member that never started was promoted";
  }
}

TEST_F(ClusterRegression, RK48_ALeaderWhoseDiskStandsStillLeadsNoMore) {
  cluster_.StallDisk(leader_, seconds(15));
  cluster_.node(leader_).Propose(api::PutRequest{.key = "held", .value = "up"}, MonotonicTime::max(),
                                 [](const absl::StatusOr<api::WriteResult>&) {});
  const uint64_t other = leader_ % 3 + 1;
  EXPECT_TRUE(cluster_.RunUntil(
      [&] {
        const uint64_t leads = cluster_.LeaderSeenBy(other);
        return leads != 0 && leads != leader_;
      },
      seconds(8)))
      << "the leader kept sending heartbeats while its disk was stalled";
}

TEST(StalledDisk, TheOnlyVoterKeepsLeadingBesideALearner) {
  VirtualCluster cluster(1, [](NodeOptions& options) { options.strict_reconfiguration = false; });
  const uint64_t leader = cluster.AwaitLeader();
  const api::MemberAddRequest add{.peer_urls = {"http://10.0.0.9:2380"}, .is_learner = true};
  ASSERT_TRUE(cluster.Propose(leader, add).ok());
  cluster.StallDisk(leader, seconds(4));
  EXPECT_EQ(cluster.Put(leader, "held", "up"), absl::OkStatus());
}

}  // namespace
}  // namespace regent::server
