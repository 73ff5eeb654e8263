// The view has what the store's rows say, and the directory publishes it as one immutable value.
#include "server/core/membership/cluster_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "raft/configuration.h"
#include "storage/disk/crc32c.h"
#include "storage/disk/formats.h"
#include "storage/state/command.h"
#include "tests/server/virtual_cluster.h"
#include "tests/support/memory_engine.h"

namespace regent::server {
namespace {

// Three members; the last one has no key. They take the entries 1 to 4, in term 1.
class ClusterViewTest : public ::testing::Test {
 protected:
  ClusterViewTest() {
    Configure(api::MemberBootstrapRequest{.members = {{.id = 1}, {.id = 2}, {.id = 3}}});
    Apply(api::FormatRaiseRequest{.format = storage::kCommandFormatNewest, .version = "1.0"});
    Publish({.id = 1, .name = "a", .incarnation = 1, .key = KeyOf('a')});
    Publish({.id = 2, .name = "b", .incarnation = 2, .key = KeyOf('b')});
  }

  static std::string KeyOf(char letter) {
    std::string key(32, letter);
    return key;
  }
  void Apply(api::WriteRequest request) {
    ApplyEntry(raft::EntryType::kNormal, storage::EncodeCommand({.body = std::move(request)}));
  }
  void Publish(const api::MemberPublishRequest& own) {
    ApplyEntry(raft::EntryType::kNormal, storage::EncodeCommand({.request = {.node = own.id}, .body = own}));
  }
  void Configure(api::WriteRequest request) {
    const raft::Configuration configuration{.voters = {{1}}};
    ApplyEntry(raft::EntryType::kConfiguration,
               raft::Encode({configuration, storage::EncodeCommand({.body = std::move(request)})}));
  }
  void ApplyEntry(raft::EntryType type, std::string data) {
    const raft::Entry entry{
        .index = {store_->applied().value + 1}, .term = term_, .type = type, .data = std::move(data)};
    const storage::ApplyOutcome outcome = store_->Apply({&entry, 1}, [](std::string_view) { return false; });
    for (const storage::Answer& answer : outcome.answers) EXPECT_EQ(answer.result.status(), absl::OkStatus());
  }
  ClusterView Read() const { return ReadClusterView(*store_); }

  raft::Term term_{1};
  const std::unique_ptr<storage::StateMachine> store_ = *storage::StateMachine::Open(
      std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>()), {});
};

TEST_F(ClusterViewTest, ANewClusterHasItsMembersAndTheDefaults) {
  const ClusterView view = Read();
  EXPECT_EQ(view.members.size(), 3u);
  EXPECT_EQ(view.OwnerOf(KeyOf('b')), 2u);
  EXPECT_EQ(view.OwnerOf(KeyOf('x')), 0u);
  EXPECT_EQ(view.OwnerOf(""), 0u) << "a member without a key owns none";
  EXPECT_FALSE(view.healing);
  EXPECT_EQ(view.quota_bytes, 0);
  EXPECT_TRUE(view.spares.empty() && view.retired.empty() && view.removed.empty() && view.incidents.empty());
  EXPECT_EQ(view.history.epoch.entry.index.value, 1u);
}

TEST_F(ClusterViewTest, SettingsAndRecordsHaveTypes) {
  Apply(api::SettingRequest{"healing", "on"});
  Apply(api::SettingRequest{"quota", "12345678901"});
  Apply(api::SettingRequest{"zone/2", "east"});
  term_ = {4};
  Apply(api::IncidentRequest{.kind = api::IncidentRequest::Kind::kDifference, .member_id = 3, .unix_seconds = 7});
  Configure(api::VotersRequest{.ids = {1}, .why = "x"});
  Apply(api::AlarmRequest{
      .action = api::AlarmAction::kActivate, .member_id = 1, .alarm = api::AlarmType::kNoSpace, .automatic = true});

  const ClusterView view = Read();
  EXPECT_TRUE(view.healing);
  EXPECT_EQ(view.quota_bytes, 12345678901);
  EXPECT_EQ(view.settings.Of(2).zone(), "east");
  EXPECT_TRUE(view.HasIncident(3)) << "also without a name";
  EXPECT_FALSE(view.HasIncident(2));
  EXPECT_THAT(view.terms, ::testing::ElementsAre(raft::TermRun{{2}, {1}}, raft::TermRun{{8}, {4}}));
  EXPECT_EQ(view.voter_changes.size(), 1u);
  EXPECT_THAT(view.alarms, ::testing::ElementsAre(api::AlarmMember{1, api::AlarmType::kNoSpace}));
  EXPECT_TRUE(view.has_automatic_alarm);
}

TEST_F(ClusterViewTest, TheFirstCommandOfEachTermExtendsTheFingerprint) {
  const storage::TermFingerprint first = Read().fingerprints.at(0);
  for (const uint64_t term : {3U, 4U}) {
    term_ = {term};
    ApplyEntry(raft::EntryType::kNormal, "");
  }
  const std::string command = storage::EncodeCommand({.body = api::PutRequest{.key = "a"}});
  ApplyEntry(raft::EntryType::kNormal, command);
  Apply(api::PutRequest{.key = "b"});
  EXPECT_THAT(Read().fingerprints,
              ::testing::ElementsAre(first, storage::TermFingerprint{{4}, storage::ExtendCrc32c(first.crc, command)}));
}

TEST_F(ClusterViewTest, ASpareKeepsItsKeyAndARetiredNodeDoesNot) {
  Configure(api::MemberRemoveRequest{.id = 2, .becomes_spare = true});
  const ClusterView spare = Read();
  ASSERT_TRUE(spare.IsSpare(2));
  EXPECT_EQ(spare.FindSpare(2)->name, "b");
  EXPECT_EQ(spare.OwnerOf(KeyOf('b')), 2u);
  EXPECT_TRUE(spare.WasRemoved(2));
  EXPECT_FALSE(spare.IsRetired(2));

  Configure(api::MemberRemoveRequest{.id = 2, .retires = true});
  const ClusterView retired = Read();
  EXPECT_FALSE(retired.IsSpare(2));
  EXPECT_TRUE(retired.IsRetired(2));
  EXPECT_EQ(retired.OwnerOf(KeyOf('b')), 0u);
  EXPECT_FALSE(retired.ContinuedWithout(2).has_value());
}

TEST_F(ClusterViewTest, ARecoveryNamesTheEntryFromWhichItContinued) {
  Configure(api::RecoveryRequest{.lost = {2, 3}, .last_term = 1, .last_index = 2, .revisions = 10});
  const ClusterView view = Read();
  EXPECT_TRUE(view.WasRemoved(3));
  EXPECT_TRUE(view.ContinuedWithout(2) == (raft::LogEnd{{1}, {2}}));
  EXPECT_EQ(view.admissions.size(), 1u);
  EXPECT_THAT(view.history.returning, ::testing::ElementsAre(KeyOf('b')));
}

TEST(PublishedClusterView, AChangeIsInTheNextViewAndNotInEarlierOnes) {
  VirtualCluster cluster(1);
  cluster.AwaitLeader();
  cluster.RunFor(std::chrono::seconds(5));  // until the command format has settings
  const Directory& directory = cluster.node(1).directory();
  const std::shared_ptr<const ClusterView> before = directory.view();
  ASSERT_TRUE(cluster.Propose(1, api::SettingRequest{"voters", "5"}).ok());
  const api::AlarmRequest raise{
      .action = api::AlarmAction::kActivate, .member_id = 1, .alarm = api::AlarmType::kNoSpace};
  ASSERT_TRUE(cluster.Propose(1, raise).ok());

  const std::shared_ptr<const ClusterView> after = directory.view();
  EXPECT_EQ(after->settings.voters, 5u);
  EXPECT_EQ(after->alarms.size(), 1u);
  EXPECT_EQ(before->settings.voters, 3u);
  EXPECT_TRUE(before->alarms.empty());
}

}  // namespace
}  // namespace regent::server
