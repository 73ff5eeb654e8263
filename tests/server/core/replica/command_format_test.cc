// Three members are upgraded one by one from the previous release. Clients propose a command of the new format all the time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <format>

#include <array>

#include "api/contract/errors.h"
#include "glog/logging.h"
#include "storage/disk/formats.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;

constexpr uint8_t kOld = storage::kPreviousFormat;
constexpr uint8_t kNew = storage::kCommandFormatNewest;
constexpr uint64_t kLast = 3;  // the member that is upgraded last

class RollingUpgrade {
 public:
  explicit RollingUpgrade(const NodeMutants& mutants = {})
      : cluster(3, [this, mutants](NodeOptions& options) {
          options.command_format_max = formats_.at(options.member_id - 1);
          options.version = options.command_format_max == kOld ? "1.0.0" : "2.0.0";
          options.rollback_period = Duration::zero();
          options.mutants = mutants;
          options.flush.check_interval = milliseconds(100);
          options.flush.interval = milliseconds(200);
          options.flush.log_entries_kept = 10;
          options.raft.memory_tail_bytes_max = 16 << 10;
        }) {
    cluster.AwaitLeader();
    cluster.RunFor(seconds(1));
  }

  // Replaces the member's program, while clients write through the others.
  void Restart(uint64_t id, uint8_t format) {
    cluster.Crash(id);
    formats_.at(id - 1) = format;
    Write(id % 3 + 1);
    cluster.Restart(id);
  }
  void Upgrade(uint64_t id) {
    Restart(id, kNew);
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.AllReady(); }));
    // The upgraded member leads, and has time to raise the format.
    (void)cluster.Await<std::monostate>(
        [&](api::Done<std::monostate> done) { cluster.node(cluster.leader()).MoveLeader(id, std::move(done)); });
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.leader() == id; }));
    cluster.RunFor(seconds(1));
    Write(id);
  }

  void Write(uint64_t through) {
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Put(through, "key", std::string(20'000, 'v')).ok(); }));
  }
  uint8_t FormatOf(uint64_t id) { return cluster.store(id).command_format().number; }
  absl::Status ProposeNewCommand(uint64_t through) {
    return cluster.Propose(through, api::FormatRaiseRequest{.format = kNew, .version = "2.0.0"}).status();
  }

 private:
  std::array<uint8_t, 3> formats_{kOld, kOld, kOld};

 public:
  VirtualCluster cluster;
};

void ExpectNewCommandsEverywhere(RollingUpgrade& upgrade) {
  VirtualCluster& cluster = upgrade.cluster;
  for (uint64_t id = 1; id <= 3; ++id) {
    const uint64_t before = cluster.store(id).digest();
    EXPECT_TRUE(upgrade.ProposeNewCommand(id).ok()) << id;
    EXPECT_NE(cluster.store(id).digest(), before) << id;
  }
  const auto in_sync = [&](uint64_t id) { return cluster.store(id).applied() == cluster.store(1).applied(); };
  ASSERT_TRUE(cluster.RunUntil([&] { return in_sync(2) && in_sync(3); }));
  for (uint64_t id = 1; id <= 3; ++id) {
    EXPECT_EQ(upgrade.FormatOf(id), kNew) << id;
    EXPECT_EQ(cluster.store(id).digest(), cluster.store(1).digest()) << id;
  }
}

TEST(CommandFormatTest, NewCommandsAreRefusedUntilTheLastMemberIsUpgraded) {
  RollingUpgrade upgrade;
  for (uint64_t id = 1; id <= kLast; ++id) {
    for (uint64_t through = 1; through <= 3; ++through) {
      EXPECT_EQ(upgrade.FormatOf(through), kOld) << through;
      const absl::Status refused = upgrade.ProposeNewCommand(through);
      EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
      EXPECT_THAT(std::string(refused.message()), HasSubstr("upgrade all members and run regent set upgrade=finish"));
    }
    upgrade.Upgrade(id);
  }
  ExpectNewCommandsEverywhere(upgrade);
}

TEST(CommandFormatTest, AFormatThatRisesTooEarlyIsDetected) {
  const auto upgrade_all_but_the_last = [](const NodeMutants& mutants) {
    RollingUpgrade upgrade(mutants);
    upgrade.Upgrade(1);
    upgrade.Upgrade(2);
    CHECK_EQ(int{upgrade.FormatOf(2)}, kOld) << "raised too early";
  };
  upgrade_all_but_the_last({});
  EXPECT_DEATH(upgrade_all_but_the_last({.raise_format_early = true}), "raised too early|needs command format");
}

TEST(CommandFormatTest, AMemberThatIsBeingAddedHoldsTheFormatBack) {
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  cluster.RunFor(seconds(6));  // a member is healthy once it has been connected for 5 s
  const api::MemberAddRequest add{.id = 9, .peer_urls = {"http://10.0.0.9:2380"}, .is_learner = true};
  ASSERT_TRUE(cluster.Propose(1, add).ok());
  for (uint64_t id = 1; id <= kLast; ++id) upgrade.Upgrade(id);
  EXPECT_EQ(upgrade.FormatOf(1), kOld);
  cluster.RunFor(seconds(6));
  ASSERT_TRUE(cluster.Propose(1, api::MemberRemoveRequest{.id = 9}).ok());
  EXPECT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == kNew; }));
}

TEST(CommandFormatTest, AFollowerMayApplyTheRaiseBeforeTheLeader) {
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  upgrade.Upgrade(1);
  upgrade.Upgrade(2);
  upgrade.Restart(kLast, kNew);
  cluster.StallApply(2, milliseconds(800));
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == kNew; }));
  ASSERT_EQ(upgrade.FormatOf(2), kOld);
  EXPECT_EQ(upgrade.ProposeNewCommand(1), absl::OkStatus());
  cluster.RunFor(seconds(1));
  ExpectNewCommandsEverywhere(upgrade);
}

// The last member loses its power before it has stored the raise, so that it could return with the older program.
TEST(CommandFormatTest, AnOlderMemberIsRefusedAndASnapshotBringsTheFormatOnceItIsUpgraded) {
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  upgrade.Upgrade(1);
  upgrade.Upgrade(2);
  upgrade.Restart(kLast, kNew);
  cluster.StallDisk(kLast, seconds(30));
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == kNew && upgrade.FormatOf(2) == kNew; }));
  upgrade.Restart(kLast, kOld);
  for (int i = 0; i < 100; ++i) upgrade.Write(1);
  cluster.RunFor(seconds(5));
  EXPECT_EQ(upgrade.FormatOf(kLast), kOld);
  EXPECT_FALSE(cluster.node(kLast).HasLeader());
  EXPECT_THAT(
      std::string(cluster.node(1).CheckPeerFormat({kLast}, kOld).message()),
      HasSubstr(std::format("member 3 reads command formats up to {}, but the cluster has format {}: start that "
                            "member with Regent 2.0.0 or a later version",
                            kOld, kNew)));
  upgrade.Restart(kLast, kNew);
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(kLast) == kNew; }));
  EXPECT_GE(cluster.snapshots_installed(kLast), 1);
  ExpectNewCommandsEverywhere(upgrade);
}

TEST(CommandFormatTest, ANewClusterAddsAUserAtOnceWithoutItsLastMember) {
  VirtualCluster cluster(3);
  cluster.Crash(kLast);
  const api::AuthRequest add{.kind = api::AuthRequest::Kind::kUserAdd, .user = "root"};
  EXPECT_EQ(cluster.Propose(1, add).status(), absl::OkStatus());
  EXPECT_EQ(cluster.store(1).command_format().number, kNew);
}

TEST(CommandFormatTest, ANewClusterWithANodeOfThePreviousReleaseGetsThatFormat) {
  VirtualCluster cluster(
      3, [](NodeOptions& options) { options.command_format_max = options.member_id == 2 ? kOld : kNew; });
  cluster.AwaitLeader();
  cluster.RunFor(seconds(1));
  for (uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(cluster.store(id).command_format().number, kOld) << id;
}

TEST(CommandFormatTest, AReleaseBeforeThePreviousOneIsRefusedWithTheWayToUpgrade) {
  VirtualCluster cluster(3);
  EXPECT_THAT(std::string(cluster.node(1).CheckPeerFormat({2}, kOld - 1).message()),
              HasSubstr("first upgrade all nodes to " + std::string(storage::kPreviousVersion)));
}

}  // namespace
}  // namespace regent::server
