// Which writes a nearly full cluster refuses, and which clusters do so.
#include "server/base/kubernetes/event_guard.h"

#include <gtest/gtest.h>

#include "api/contract/errors.h"
#include "storage/state/quota.h"
#include "tests/server/virtual_cluster.h"
#include "tests/support/compressed_objects.h"

namespace regent::server {
namespace {

constexpr char kGuardedKey[] = "/registry/events/default/pod.1";
constexpr int64_t kGuardedQuota = 1'000'000;

TEST(EventGuardRuleTest, TheLimitIsFourFifthsOfTheQuota) {
  EXPECT_FALSE(IsTooFullForEvents(799'999 - storage::kEmptyStoreBytes, kGuardedQuota));
  EXPECT_TRUE(IsTooFullForEvents(800'000 - storage::kEmptyStoreBytes, kGuardedQuota));
  for (const int64_t quota : {int64_t{0}, int64_t{-1}, INT64_MAX})
    EXPECT_FALSE(IsTooFullForEvents(INT64_MAX / 2, quota));
}

TEST(EventGuardRuleTest, AWriteThatDoesAnythingElseIsNoEvent) {
  const api::PutRequest event{.key = kGuardedKey};
  const api::TxnRequest update{.success = {event}, .failure = {api::RangeRequest{.key = kGuardedKey}}};
  EXPECT_TRUE(WritesOnlyEvents(event));
  EXPECT_TRUE(WritesOnlyEvents(update));
  EXPECT_TRUE(WritesOnlyEvents(api::TxnRequest{.failure = {std::make_shared<const api::TxnRequest>(update)}}));
  for (const char* key : {"/registry/events", "/registry/events.example.com/a", "/registry/pods/events/a", ""}) {
    EXPECT_FALSE(WritesOnlyEvents(api::PutRequest{.key = key})) << key;
    EXPECT_FALSE(WritesOnlyEvents(api::TxnRequest{.success = {event}, .failure = {api::PutRequest{.key = key}}}))
        << key;
  }
  EXPECT_FALSE(WritesOnlyEvents(api::TxnRequest{.success = {event, api::DeleteRangeRequest{.key = "a"}}}));
  EXPECT_FALSE(WritesOnlyEvents(api::TxnRequest{.success = {std::shared_ptr<const api::TxnRequest>()}}));
}

TEST(EventGuardRuleTest, FollowsThePrefixOfTheApiServer) {
  const std::string object("k8s\0", 4);
  EXPECT_TRUE(WritesOnlyEvents(api::PutRequest{.key = "/kubernetes.io/events/default/pod.1"}));
  EXPECT_TRUE(WritesOnlyEvents(api::PutRequest{.key = "/a/b/events/default/pod.1", .value = object, .lease = {1}}));
  EXPECT_TRUE(WritesOnlyEvents(api::PutRequest{.key = "/a/events/b/c", .value = CompressObject(object), .lease = {1}}));
  EXPECT_FALSE(WritesOnlyEvents(api::PutRequest{.key = "/a/b/events/default/pod.1", .value = "own", .lease = {1}}));
  EXPECT_FALSE(WritesOnlyEvents(api::PutRequest{.key = "/a/x.io/events/default/custom", .value = object}));
}

class EventGuardTest : public ::testing::Test {
 protected:
  void Begin() {
    cluster_.emplace(3, [this](NodeOptions& options) {
      options.self_healing = true;
      options.event_guard_at_start = guards_at_start_;
      options.quota_bytes = kGuardedQuota;
    });
    cluster_->AwaitLeader();
    cluster_->RunFor(std::chrono::seconds(3));
    ASSERT_TRUE(cluster_->Put(1, "ballast", std::string(810'000, 'b')).ok());
    cluster_->RunFor(std::chrono::seconds(1));
  }
  void RestartAll() {
    for (const uint64_t id : {1, 2, 3}) {
      cluster_->Crash(id);
      cluster_->Restart(id);
      cluster_->RunFor(std::chrono::seconds(10));
    }
  }
  absl::Status Write(api::WriteRequest request) { return cluster_->Propose(1, std::move(request)).status(); }
  absl::Status Set(const char* name, const char* value) { return Write(api::SettingRequest{name, value}); }
  absl::Status PutEvent() { return cluster_->Put(1, kGuardedKey, "value"); }

  bool guards_at_start_ = true;
  std::optional<VirtualCluster> cluster_;
};

TEST_F(EventGuardTest, ANewClusterRefusesEventsWithoutAnAlarmOrAnEntry) {
  Begin();
  const raft::Index before = cluster_->store(1).applied();
  for (const uint64_t id : {1, 2, 3}) {
    EXPECT_EQ(cluster_->Put(id, kGuardedKey, "value"), api::ErrEventRefused());
    EXPECT_EQ(cluster_->Put(id, kGuardedKey, std::string(kGuardedQuota, 'v')), api::ErrEventRefused());
    EXPECT_EQ(cluster_->metrics(id).regent_events_refused_total.value(), 2u);
  }
  cluster_->RunFor(std::chrono::minutes(2));
  EXPECT_EQ(cluster_->store(1).applied(), before) << "the leader does not compact either";
  EXPECT_TRUE(cluster_->Put(1, "/registry/leases/kube-node-lease/n1", "value").ok());
}

TEST_F(EventGuardTest, AStoredEventCannotChangeButExpires) {
  Begin();
  ASSERT_TRUE(Write(api::LeaseGrantRequest{.id = {7}, .ttl = 5}).ok());
  ASSERT_TRUE(Set("event-guard", "off").ok());
  ASSERT_TRUE(Write(api::PutRequest{.key = kGuardedKey, .lease = {7}}).ok());
  ASSERT_TRUE(Set("event-guard", "on").ok());
  EXPECT_EQ(PutEvent(), api::ErrEventRefused());
  EXPECT_EQ(*cluster_->Count(1), 2);
  cluster_->RunFor(std::chrono::seconds(10));
  EXPECT_EQ(*cluster_->Count(1), 1);
}

TEST_F(EventGuardTest, ACompactionLetsEventsInAgain) {
  Begin();
  ASSERT_TRUE(Write(api::DeleteRangeRequest{.key = "ballast"}).ok());
  EXPECT_EQ(PutEvent(), api::ErrEventRefused()) << "the history counts";
  ASSERT_TRUE(Write(api::CompactionRequest{.revision = cluster_->store(1).view()->revision()}).ok());
  EXPECT_TRUE(PutEvent().ok());
}

TEST_F(EventGuardTest, OldHistoryRefusesNoEvents) {
  Begin();
  ASSERT_TRUE(Write(api::DeleteRangeRequest{.key = "ballast"}).ok());
  cluster_->RunFor(std::chrono::seconds(295));
  EXPECT_EQ(PutEvent(), api::ErrEventRefused()) << "recent history is worth more than events";
  cluster_->RunFor(std::chrono::seconds(15));
  EXPECT_TRUE(PutEvent().ok());
}

TEST_F(EventGuardTest, DeletionsThatFillTheRestStopWritesUntilTheLeaderCompacts) {
  Begin();
  const std::string key = kGuardedKey + std::string(100'000, 'k');
  ASSERT_TRUE(Set("event-guard", "off").ok());
  ASSERT_TRUE(cluster_->Put(1, key, "").ok());
  ASSERT_TRUE(Set("event-guard", "on").ok());
  ASSERT_TRUE(Write(api::DeleteRangeRequest{.key = key}).ok());
  EXPECT_EQ(cluster_->Put(1, "other", "value"), api::ErrNoSpace());
  cluster_->RunFor(std::chrono::seconds(40));
  EXPECT_TRUE(cluster_->Put(1, "other", "value").ok());
}

TEST_F(EventGuardTest, EitherSettingSwitchesItOffForGood) {
  for (const char* name : {"event-guard", "healing"}) {
    Begin();
    ASSERT_TRUE(Set(name, "off").ok());
    RestartAll();
    EXPECT_TRUE(PutEvent().ok()) << name;
  }
}

TEST_F(EventGuardTest, AnUpgradedClusterAcceptsEventsUntilItIsSwitchedOn) {
  guards_at_start_ = false;
  Begin();
  guards_at_start_ = true;
  RestartAll();
  EXPECT_TRUE(PutEvent().ok());
  ASSERT_TRUE(Set("event-guard", "on").ok());
  EXPECT_EQ(PutEvent(), api::ErrEventRefused());
}

}  // namespace
}  // namespace regent::server
