// Three members are upgraded one by one from a program that reads command format 1 to one that reads format 2. Clients
// propose a command of format 2 all the time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

constexpr uint64_t kLast = 3;  // the member that is upgraded last

class RollingUpgrade {
 public:
  explicit RollingUpgrade(const NodeMutants& mutants = {})
      : cluster(3, [this, mutants](NodeOptions& options) {
          options.command_format_max = formats_.at(options.member_id - 1);
          options.version = options.command_format_max == 1 ? "1.0.0" : "2.0.0";
          options.mutants = mutants;
          options.flush.check_interval = milliseconds(100);
          options.flush.interval = milliseconds(200);
          options.flush.log_entries_kept = 10;
          options.raft.memory_tail_bytes_max = 16 << 10;
        }) {
    cluster.AwaitLeader();
  }

  // Replaces the member's program, while clients write through the others.
  void Restart(uint64_t id, uint8_t format) {
    cluster.Crash(id);
    formats_.at(id - 1) = format;
    Write(id % 3 + 1);
    cluster.Restart(id);
  }
  void Upgrade(uint64_t id) {
    Restart(id, 2);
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
    return cluster.Propose(through, api::SettingRequest{.name = "voters", .value = "5"}).status();
  }

 private:
  std::array<uint8_t, 3> formats_{1, 1, 1};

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
    EXPECT_EQ(upgrade.FormatOf(id), 2) << id;
    EXPECT_EQ(cluster.store(id).digest(), cluster.store(1).digest()) << id;
  }
}

TEST(CommandFormatTest, NewCommandsAreRefusedUntilTheLastMemberIsUpgraded) {
  RollingUpgrade upgrade;
  for (uint64_t id = 1; id <= kLast; ++id) {
    for (uint64_t through = 1; through <= 3; ++through) {
      EXPECT_EQ(upgrade.FormatOf(through), 1) << through;
      const absl::Status refused = upgrade.ProposeNewCommand(through);
      EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
      EXPECT_THAT(std::string(refused.message()), HasSubstr("upgrade all members, then try again"));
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
    CHECK_EQ(int{upgrade.FormatOf(2)}, 1) << "raised too early";
  };
  upgrade_all_but_the_last({});
  EXPECT_DEATH(upgrade_all_but_the_last({.raise_format_early = true}), "raised too early|needs command format 2");
}

TEST(CommandFormatTest, AMemberThatIsBeingAddedHoldsTheFormatBack) {
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  cluster.RunFor(seconds(6));  // a member is healthy once it has been connected for 5 s
  const api::MemberAddRequest add{.id = 9, .peer_urls = {"http://10.0.0.9:2380"}, .is_learner = true};
  ASSERT_TRUE(cluster.Propose(1, add).ok());
  for (uint64_t id = 1; id <= kLast; ++id) upgrade.Upgrade(id);
  EXPECT_EQ(upgrade.FormatOf(1), 1);
  cluster.RunFor(seconds(6));
  ASSERT_TRUE(cluster.Propose(1, api::MemberRemoveRequest{.id = 9}).ok());
  EXPECT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == 2; }));
}

TEST(CommandFormatTest, UsersAndAuthenticationWaitForTheLastUpgrade) {
  using enum api::AuthRequest::Kind;
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  const auto restart = [&](uint64_t id, uint8_t format) {
    upgrade.Restart(id, format);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.AllReady(); }));
    upgrade.Write(id);
  };
  const std::vector<api::AuthRequest> steps = {
      {.kind = kUserAdd, .user = "root"}, {.kind = kUserGrantRole, .user = "root", .role = "root"}, {.kind = kEnable}};
  restart(kLast, storage::kRepairsFormat);
  for (const uint64_t id : {1, 2}) restart(id, storage::kAuthFormat);
  for (const api::AuthRequest& step : steps) {
    EXPECT_THAT(std::string(cluster.Propose(1, step).status().message()), HasSubstr("upgrade all members"));
  }
  restart(kLast, storage::kAuthFormat);
  for (const api::AuthRequest& step : steps) EXPECT_EQ(cluster.Propose(1, step).status(), absl::OkStatus());
  EXPECT_EQ(cluster.Put(2, "key", "value"), api::ErrUserEmpty());
}

TEST(CommandFormatTest, AFollowerMayApplyTheRaiseBeforeTheLeader) {
  RollingUpgrade upgrade;
  VirtualCluster& cluster = upgrade.cluster;
  upgrade.Upgrade(1);
  upgrade.Upgrade(2);
  upgrade.Restart(kLast, 2);
  cluster.StallApply(2, milliseconds(800));
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == 2; }));
  ASSERT_EQ(upgrade.FormatOf(2), 1);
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
  upgrade.Restart(kLast, 2);
  cluster.StallDisk(kLast, seconds(30));
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(1) == 2 && upgrade.FormatOf(2) == 2; }));
  upgrade.Restart(kLast, 1);
  for (int i = 0; i < 100; ++i) upgrade.Write(1);
  cluster.RunFor(seconds(5));
  EXPECT_EQ(upgrade.FormatOf(kLast), 1);
  EXPECT_FALSE(cluster.node(kLast).HasLeader());
  EXPECT_THAT(std::string(cluster.node(1).CheckPeerFormat({kLast}, 1).message()),
              HasSubstr("member 3 reads command formats up to 1, but the cluster has format 2: start that member with "
                        "Regent 2.0.0 or a later version"));
  upgrade.Restart(kLast, 2);
  ASSERT_TRUE(cluster.RunUntil([&] { return upgrade.FormatOf(kLast) == 2; }));
  EXPECT_GE(cluster.snapshots_installed(kLast), 1);
  ExpectNewCommandsEverywhere(upgrade);
}

}  // namespace
}  // namespace regent::server
