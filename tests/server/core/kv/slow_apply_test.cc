// Renewals of leases while apply loops stand still, under virtual time.
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "api/contract/errors.h"
#include "server/core/kv/pending_revocations.h"
#include "storage/state/command.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using namespace std::chrono_literals;

class SlowApplyTest : public ::testing::Test {
 protected:
  static constexpr api::LeaseId kLease{5};

  explicit SlowApplyTest(size_t members = 3) : cluster_(members) {
    EXPECT_TRUE(cluster_.Propose(leader_, api::LeaseGrantRequest{.id = kLease, .ttl = 2}).ok());
    EXPECT_TRUE(cluster_.Propose(leader_, api::PutRequest{.key = "lock", .lease = kLease}).ok());
    cluster_.RunFor(100ms);
  }

  absl::StatusOr<api::LeaseKeepAliveResult> Renew(uint64_t member, api::LeaseId id = kLease) {
    const auto call = [&](auto done) { cluster_.node(member).LeaseKeepAlive(id, std::move(done)); };
    return cluster_.Await<api::LeaseKeepAliveResult>(call);
  }
  void ExpectPromptRenewals(uint64_t member, Duration time) {
    for (const MonotonicTime end = cluster_.now() + time; cluster_.now() < end; cluster_.RunFor(600ms)) {
      const MonotonicTime begun = cluster_.now();
      const absl::StatusOr<api::LeaseKeepAliveResult> renewed = Renew(member);
      ASSERT_TRUE(renewed.ok()) << renewed.status();
      ASSERT_EQ(renewed->ttl, 2);
      EXPECT_TRUE(renewed->is_final);
      ASSERT_LT(cluster_.now() - begun, 200ms);
    }
  }
  void StartPut(uint64_t member) {
    cluster_.node(member).Propose(api::PutRequest{.key = "a"}, MonotonicTime::max(), [](const auto&) {});
    cluster_.RunFor(50ms);
  }

  VirtualCluster cluster_;
  const uint64_t leader_ = cluster_.AwaitLeader();
  const uint64_t follower_ = cluster_.AnyFollower();
};

TEST_F(SlowApplyTest, RenewalsWaitNeitherForApplyNorForThePool) {
  for (uint64_t id = 1; id <= 3; ++id) cluster_.StallApply(id, 10s), cluster_.StallBackground(id, 10s);
  StartPut(follower_);
  ExpectPromptRenewals(leader_, 5s);
  ExpectPromptRenewals(follower_, 6s);
  EXPECT_EQ(cluster_.Count(leader_).value(), 2);
}

TEST_F(SlowApplyTest, ANewLeaderRenewsBeforeItHasAppliedItsTerm) {
  for (uint64_t id = 1; id <= 3; ++id) cluster_.StallApply(id, 10s);
  StartPut(leader_);
  cluster_.Crash(leader_);
  cluster_.RunFor(3s);
  ExpectPromptRenewals(follower_, 9s);
  EXPECT_EQ(cluster_.Count(follower_).value(), 2);
}

TEST_F(SlowApplyTest, ARevocationThatOnlyAFollowerHasAppliedCounts) {
  cluster_.StallApply(leader_, 1s);
  ASSERT_TRUE(cluster_.Propose(follower_, api::LeaseRevokeRequest{.id = kLease}).ok());
  EXPECT_EQ(Renew(follower_).value().ttl, 0);
}

TEST_F(SlowApplyTest, AGrantThatOnlyAFollowerHasAppliedCounts) {
  cluster_.StallApply(leader_, 1s);
  ASSERT_TRUE(cluster_.Propose(follower_, api::LeaseGrantRequest{.id = {6}, .ttl = 9}).ok());
  EXPECT_EQ(Renew(follower_, {6}).value().ttl, 9);
}

TEST_F(SlowApplyTest, ARenewalThatMustWaitStillKeepsItsLease) {
  const api::AlarmRequest corrupt{
      .action = api::AlarmAction::kActivate, .member_id = 9, .alarm = api::AlarmType::kCorrupt};
  ASSERT_TRUE(cluster_.Propose(leader_, corrupt).ok());
  cluster_.RunFor(1200ms);
  cluster_.StallApply(leader_, 1500ms);
  ASSERT_EQ(cluster_.Propose(follower_, api::LeaseRevokeRequest{.id = kLease}).status(), api::ErrCorrupt());
  EXPECT_EQ(Renew(follower_).value().ttl, 2);
}

TEST_F(SlowApplyTest, ThePermissionToRenewIsCheckedWithoutTheApplyLoop) {
  cluster_.StallApply(follower_, 10s);
  std::string keys;
  const auto collect = [&](api::KeysOfLease keys_of) {
    keys_of(kLease, [&](std::string_view key) { return !keys.append(key).empty(); });
    return absl::OkStatus();
  };
  cluster_.node(follower_).CheckLeases(collect, [](const absl::Status&) {});
  cluster_.RunFor(100ms);
  EXPECT_EQ(keys, "lock");
}

class LoneSlowApplyTest : public SlowApplyTest {
 protected:
  LoneSlowApplyTest() : SlowApplyTest(1) {}
};

TEST_F(LoneSlowApplyTest, ASingleNodeRenewsDuringASlowApply) {
  cluster_.StallApply(leader_, 5s);
  StartPut(leader_);
  ExpectPromptRenewals(leader_, 6s);
  EXPECT_EQ(cluster_.Count(leader_).value(), 2);
}

class PendingRevocationsTest : public ::testing::Test {
 protected:
  void Append(uint64_t index, api::WriteRequest body) {
    const storage::Command command{.body = std::move(body), .caller = {.user = "ann", .revision = index % 2}};
    log_[index] = {.index = {index}, .data = raft::Bytes(storage::EncodeCommand(command))};
  }
  void Update(uint64_t term, uint64_t applied, uint64_t last) {
    pending_.Update({.term = {term}, .applied = {applied}, .last = {last}},
                    [this](raft::Index index) { return log_.contains(index.value) ? &log_[index.value] : nullptr; });
  }
  std::string RevokedOfThree() const {
    std::string ids;
    for (int64_t id = 1; id <= 3; ++id) ids += pending_.MayRevoke({id}) ? std::to_string(id) : "";
    return ids;
  }

  std::map<uint64_t, raft::Entry> log_;
  PendingRevocations pending_;
};

TEST_F(PendingRevocationsTest, ALeaseIsNamedUntilItsLastRevocationIsApplied) {
  Append(1, api::LeaseRevokeRequest{.id = {1}});
  Append(2, api::PutRequest{.key = "a", .lease = {3}});
  Append(3, api::LeaseExpiryRequest{.ids = {{1}, {2}}});
  Update(1, 0, 2);
  EXPECT_EQ(RevokedOfThree(), "1");
  Update(1, 0, 3);
  log_.clear();
  Update(1, 2, 3);
  EXPECT_EQ(RevokedOfThree(), "12");
  Update(1, 3, 3);
  EXPECT_EQ(RevokedOfThree(), "");
}

TEST_F(PendingRevocationsTest, AnUnreadEntryOrAMoveMayRevokeEveryLease) {
  Append(2, api::PutRequest{.key = "a"});
  Append(3, api::MoveRequest{});
  Update(1, 0, 2);
  EXPECT_EQ(RevokedOfThree(), "123");
  Update(1, 1, 2);
  EXPECT_EQ(RevokedOfThree(), "");
  Update(1, 1, 3);
  EXPECT_EQ(RevokedOfThree(), "123");
}

TEST_F(PendingRevocationsTest, ALaterTermReadsTheLogAgain) {
  Append(1, api::LeaseRevokeRequest{.id = {1}});
  Update(1, 0, 1);
  Append(1, api::LeaseRevokeRequest{.id = {2}});
  Update(3, 0, 1);
  EXPECT_EQ(RevokedOfThree(), "2");
}

}  // namespace
}  // namespace regent::server
