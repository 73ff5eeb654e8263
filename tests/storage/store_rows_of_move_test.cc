// The commands and rows of a live move (storage/state/move_commands.h).
#include <string>

#include "api/contract/wire.h"
#include "gtest/gtest.h"
#include "storage/state/detached_store.h"
#include "storage/state/move_commands.h"
#include "tests/storage/store_fixture.h"

namespace regent::storage {
namespace {

api::MoveRequest StartOfMove() {
  return MoveCommand(MoveKind::kSource, {}, 7, EncodeMoveSource({.password = "secret"}));
}

struct FollowingStore : Store {
  FollowingStore() {
    EXPECT_TRUE(Apply(StartOfMove()).ok());
    EXPECT_TRUE(Apply(RevisionsCommand({1, 5, {{{5, 0}, "a", api::EncodeKeyValueRest({5}, {5}, 1, "x", {9})}}})).ok());
    EXPECT_TRUE(Enters(MovePhase::kFollowing));
  }

  MoveState State() { return machine().move_record()->state; }
  bool Enters(MovePhase phase) { return Apply(TransitionCommand(State(), phase)).ok(); }
  bool HasSecret() const {
    return std::ranges::any_of(Rows(), [](const auto& row) { return row.second.contains("secret"); });
  }
};

TEST(MoveRows, TheCommandHasItsFrozenBytes) {
  const api::MoveRequest check{MoveKind::kCheck, 2, 9, 3, "x"};
  const std::string bytes = EncodeCommand({.request = {1, 2}, .leader_term = 3, .body = check});
  EXPECT_EQ(bytes, "\x08\x01\x02\x03\x1e\x08\x02\x09\x06\x01x");
  EXPECT_EQ(std::get<api::MoveRequest>(DecodeCommand(bytes).value().body), check);
}

TEST(MoveRows, OnlyTheSourceChangesAFollowingStore) {
  FollowingStore store;
  for (const api::WriteRequest& write : std::vector<api::WriteRequest>{
           api::PutRequest{.key = "b"}, api::CompactionRequest{{3}}, api::LeaseExpiryRequest{{{9}}},
           api::AuthRequest{.kind = api::AuthRequest::Kind::kRoleAdd, .role = "r"},
           api::ArchiveRequest{.timeline = 7, .data = "site"}}) {
    EXPECT_FALSE(store.Apply(write).ok()) << write.index();
  }
  ASSERT_TRUE(store.Enters(MovePhase::kHolding) && store.Enters(MovePhase::kServing));
  EXPECT_FALSE(store.Apply(RevisionsCommand({5, 8, {}})).ok());
  EXPECT_EQ(store.Put("b", "1"), 6);
}

TEST(MoveRows, ALeaseStaysWhileItHasKeys) {
  FollowingStore store;
  ASSERT_TRUE(store.Apply(LeasesCommand(store.State(), {{9, 60}})).ok());
  ASSERT_TRUE(store.Apply(LeasesCommand(store.State(), {{9, 0}})).ok());
  EXPECT_EQ(store.machine().Leases().at(0).ttl, 60);
  EXPECT_EQ(store.machine().LeaseKeys({9}).size(), 1U);
  ASSERT_TRUE(store.Apply(RevisionsCommand({5, 6, {{{6, 0}, "a", ""}}})).ok());
  EXPECT_FALSE(store.Apply(LeasesCommand({MovePhase::kFirstCopy}, {{9, 0}})).ok());
  ASSERT_TRUE(store.Apply(LeasesCommand(store.State(), {{9, 0}})).ok());
  EXPECT_TRUE(store.machine().Leases().empty());
}

TEST(MoveRows, TheSwitchSkipsTheRevisionsOfARecovery) {
  FollowingStore store;
  ASSERT_TRUE(store.Apply(api::RecoveryRequest{.lost = {2}, .revisions = 1000}).ok());
  EXPECT_EQ(store.machine().view()->revision().value, 5);
  ASSERT_TRUE(store.Enters(MovePhase::kHolding) && store.Enters(MovePhase::kServing));
  EXPECT_EQ(store.machine().view()->compacted().value, 1005);
}

TEST(MoveRows, TheEndAndARestoreForgetTheCredentials) {
  FollowingStore finished, restored;
  ASSERT_TRUE(finished.HasSecret());
  ASSERT_TRUE(finished.Enters(MovePhase::kHolding) && finished.Enters(MovePhase::kServing) &&
              finished.Enters(MovePhase::kNone));
  EXPECT_FALSE(finished.Apply(StartOfMove()).ok());
  EXPECT_FALSE(finished.HasSecret());
  ASSERT_TRUE(DetachStore(restored.engine()).ok());
  EXPECT_FALSE(restored.HasSecret());
}

}  // namespace
}  // namespace regent::storage
