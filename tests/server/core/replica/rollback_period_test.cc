// Whole members pass through the rollback period in virtual time, with a wall clock that jumps ahead at every reading.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/cluster/admissions.h"
#include "storage/disk/formats.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using enum storage::UpgradeChoice::Kind;

constexpr uint8_t kOld = storage::kPreviousFormat;
constexpr uint8_t kNew = storage::kCommandFormatNewest;
constexpr seconds kPeriod{100};

class Upgrade {
 public:
  explicit Upgrade(size_t size = 3, uint8_t first = kOld)
      : formats_(size, first), cluster(size, [this](NodeOptions& options) {
          options.command_format_max = formats_.at(options.member_id - 1);
          options.version = options.command_format_max == kOld ? "old" : "new";
          options.rollback_period = kPeriod;
          options.unix_seconds = [this] { return wall_clock_ += 1e6; };
        }) {}

  void Install(uint64_t id, uint8_t format) {
    cluster.Crash(id);
    formats_.at(id - 1) = format;
    cluster.Restart(id);
    cluster.AwaitLeader();
    cluster.RunFor(seconds(1));
  }
  void InstallOnAll(uint8_t format) {
    EXPECT_TRUE(cluster.RunUntil([this] { return this->format() == kOld; }));
    for (uint64_t id = 1; id <= cluster.size(); ++id) Install(id, format);
  }
  void Choose(uint64_t through, storage::UpgradeChoice::Kind choice) {
    const auto choose = [&](api::Done<std::monostate> done) {
      cluster.node(through).control().ChooseUpgrade(choice,
                                                    [done = std::move(done)](const absl::Status& status) mutable {
                                                      status.ok() ? done(std::monostate()) : done(status);
                                                    });
    };
    EXPECT_EQ(cluster.Await<std::monostate>(choose).status(), absl::OkStatus());
  }
  std::optional<UpgradeStatus> StatusOn(uint64_t id) {
    const auto read = [&](api::Done<ClusterStatus> done) { cluster.node(id).control().ReadStatus(std::move(done)); };
    return cluster.Await<ClusterStatus>(read).value().upgrade;
  }
  // The format rises in about so many seconds, but not earlier.
  void ExpectRiseIn(seconds time) {
    cluster.RunFor(time - seconds(3));
    EXPECT_EQ(format(), kOld);
    EXPECT_TRUE(cluster.RunUntil([this] { return format() == kNew; }, seconds(15)));
  }

  uint8_t format() { return cluster.store(1).command_format().number; }

 private:
  std::vector<uint8_t> formats_;
  double wall_clock_ = 0;

 public:
  VirtualCluster cluster;
};

TEST(RollbackPeriod, BeginsWithTheLastUpgradeAndIgnoresTheWallClock) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kOld);
  for (const uint64_t id : {1, 2}) upgrade.Install(id, kNew);
  upgrade.cluster.RunFor(2 * kPeriod);
  EXPECT_EQ(upgrade.StatusOn(1).value().ends, std::nullopt);
  upgrade.Install(3, kNew);
  const absl::Status refused =
      upgrade.cluster.Propose(1, api::FormatRaiseRequest{.format = kNew, .version = "new"}).status();
  EXPECT_THAT(std::string(refused.message()), HasSubstr("regent set upgrade=finish"));
  upgrade.ExpectRiseIn(kPeriod);
  EXPECT_FALSE(upgrade.StatusOn(1).has_value());
}

TEST(RollbackPeriod, AFollowerShowsTheVersionsAndTheEnd) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kNew);
  upgrade.cluster.RunFor(seconds(60));
  const UpgradeStatus status = upgrade.StatusOn(upgrade.cluster.AnyFollower()).value();
  EXPECT_EQ(status.from_version, "old");
  EXPECT_EQ(status.to_version, "new");
  EXPECT_NEAR(std::fmod(status.ends.value(), 1e6), 40, 8);
}

TEST(RollbackPeriod, ContinuesAfterRestartsAndPausesWithoutAMember) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kNew);
  upgrade.cluster.RunFor(seconds(60));
  const uint64_t leader = upgrade.cluster.leader();
  upgrade.cluster.Crash(leader);
  upgrade.cluster.RunFor(2 * kPeriod);
  upgrade.cluster.Restart(leader);
  upgrade.ExpectRiseIn(seconds(40));
}

TEST(RollbackPeriod, BeginsAgainAfterAFollowerHasGoneBack) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kNew);
  upgrade.cluster.RunFor(seconds(60));
  const uint64_t follower = upgrade.cluster.AnyFollower();
  for (const uint8_t format : {kOld, kNew}) upgrade.Install(follower, format);
  upgrade.ExpectRiseIn(kPeriod);
}

TEST(RollbackPeriod, BeginsAgainAfterTheOnlyMemberHasGoneBackButNotAfterItsRestart) {
  for (const uint8_t between : {kOld, kNew}) {
    Upgrade upgrade(1);
    upgrade.InstallOnAll(kNew);
    upgrade.cluster.RunFor(seconds(60));
    for (const uint8_t format : {between, kNew}) upgrade.Install(1, format);
    upgrade.ExpectRiseIn(between == kOld ? kPeriod : seconds(38));
  }
}

TEST(RollbackPeriod, AnEarlyHoldOutlastsThePeriodAndTheTokens) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kOld);
  const uint64_t first = upgrade.cluster.AnyFollower();
  upgrade.Install(first, kNew);
  upgrade.Choose(first, kHold);
  ASSERT_TRUE(upgrade.cluster.Propose(1, api::TokensRevokeRequest()).ok());
  const api::TokenCreateRequest late{.secret_hash = std::string(32, 'h'), .unix_seconds = int64_t{1} << 50};
  ASSERT_TRUE(upgrade.cluster.Propose(1, late).ok());  // deletes all tokens that have expired by then
  upgrade.InstallOnAll(kNew);
  upgrade.cluster.RunFor(2 * kPeriod);
  EXPECT_EQ(upgrade.StatusOn(1).value().choice, kHold);
  upgrade.Choose(2, kWait);
  EXPECT_TRUE(upgrade.cluster.RunUntil([&] { return upgrade.format() == kNew; }, seconds(1)));
}

TEST(RollbackPeriod, TokensThatAdmitNoNodeMakeRoomForTheRecord) {
  for (const bool holds : {false, true}) {
    Upgrade upgrade(1);
    upgrade.InstallOnAll(kOld);
    constexpr int64_t kLate = int64_t{1} << 50;
    const api::TokenCreateRequest valid{.secret_hash = std::string(32, 'v'), .expires = kLate, .uses = 1};
    ASSERT_TRUE(upgrade.cluster.Propose(1, valid).ok());
    for (size_t i = 1; i < storage::kAdmissionsMax; ++i) {
      const api::TokenCreateRequest used_up{
          .secret_hash = absl::StrCat(absl::Dec(i, absl::kZeroPad16), std::string(16, 'u')),
          .expires = kLate - 1,
          .uses = 0};
      ASSERT_TRUE(upgrade.cluster.Propose(1, used_up).ok());
    }
    upgrade.Install(1, kNew);
    if (holds) upgrade.Choose(1, kHold);
    upgrade.cluster.RunFor(kPeriod + seconds(15));
    EXPECT_EQ(upgrade.format(), holds ? kOld : kNew);
    EXPECT_THAT(upgrade.cluster.store(1).Admissions(),
                ::testing::Contains(::testing::Field(&api::Admission::hash, valid.secret_hash)));
  }
}

TEST(RollbackPeriod, FinishEndsItAtOnce) {
  Upgrade upgrade;
  upgrade.InstallOnAll(kNew);
  upgrade.Choose(upgrade.cluster.AnyFollower(), kFinish);
  EXPECT_TRUE(upgrade.cluster.RunUntil([&] { return upgrade.format() == kNew; }, seconds(1)));
}

TEST(RollbackPeriod, ANewClusterHasNoneWheneverItsPowerFails) {
  for (std::chrono::milliseconds after{0}; after < seconds(3); after += std::chrono::milliseconds(50)) {
    Upgrade upgrade(3, kNew);
    upgrade.cluster.RunFor(after);
    for (uint64_t id = 1; id <= 3; ++id) upgrade.cluster.Crash(id);
    for (uint64_t id = 1; id <= 3; ++id) upgrade.cluster.Restart(id);
    upgrade.cluster.AwaitLeader();
    EXPECT_TRUE(upgrade.cluster.RunUntil([&] { return upgrade.format() == kNew; }, seconds(1))) << after.count();
  }
}

}  // namespace
}  // namespace regent::server
