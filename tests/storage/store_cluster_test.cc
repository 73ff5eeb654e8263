// Settings and voter changes must follow the log on both engines, survive a restart and travel with a snapshot.
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/contract/errors.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "raft/configuration.h"
#include "storage/cluster/cluster_rows.h"
#include "storage/engine/keys.h"
#include "storage/state/command.h"
#include "storage/state/state_machine.h"
#include "tests/support/memory_engine.h"
#ifdef REGENT_STORE_ROCKSDB
#include "storage/engine/rocks_engine.h"
#endif

namespace regent::storage {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

using OpenEngine = std::function<std::shared_ptr<Engine>()>;  // every time the same store

OpenEngine InMemory() {
  return [disk = std::make_shared<MemoryDisk>()] { return std::make_shared<MemoryEngine>(disk); };
}

class StoreClusterTest : public ::testing::TestWithParam<std::string> {
 protected:
  StoreClusterTest() : open_(GetParam() == "memory" ? InMemory() : OnDisk()) {
    Open();
    Configure({.voters = {{1}}}, api::MemberBootstrapRequest{.members = {{.id = 1}, {.id = 0xa2}, {.id = 3}}});
  }

  void Open() { machine_ = *StateMachine::Open(open_(), {}); }
  void Restart() {
    ASSERT_TRUE(machine_->Flush().ok());
    machine_.reset();
    Open();
  }

  ApplyOutcome Apply(raft::EntryType type, std::string data) {
    const raft::Entry entry{
        .index = {machine_->applied().value + 1}, .term = {1}, .type = type, .data = std::move(data)};
    return machine_->Apply({&entry, 1}, [](std::string_view) { return false; });
  }
  ApplyOutcome Configure(raft::Configuration configuration, const api::WriteRequest& request) {
    const std::string command = EncodeCommand({.request = {.node = 1, .sequence = 1}, .body = request});
    return Apply(raft::EntryType::kConfiguration, raft::Encode({std::move(configuration), command}));
  }
  ApplyOutcome EndChange(raft::Configuration configuration) {
    return Apply(raft::EntryType::kConfiguration, raft::Encode({std::move(configuration), ""}));
  }
  absl::Status Set(const std::string& name, const std::string& value) {
    const Command command{.request = {.node = 1, .sequence = 1}, .body = api::SettingRequest{name, value}};
    const ApplyOutcome outcome = Apply(raft::EntryType::kNormal, EncodeCommand(command));
    EXPECT_EQ(outcome.members_changed, outcome.answers[0].result.ok());
    return outcome.answers[0].result.status();
  }

  static OpenEngine OnDisk() {
#ifdef REGENT_STORE_ROCKSDB
    const std::string folder = ::testing::TempDir() + "regent_store_cluster_test";
    std::filesystem::remove_all(folder);
    return [folder] { return *OpenRocksEngine(folder, 7, RocksOptions{.memory_bytes = 8 << 20}); };
#else
    return InMemory();
#endif
  }

  const OpenEngine open_;
  std::unique_ptr<StateMachine> machine_;
};

TEST_P(StoreClusterTest, SettingsFollowTheLogAndSurviveARestart) {
  EXPECT_THAT(machine_->Settings(), IsEmpty());
  const uint64_t before = machine_->digest();
  ASSERT_TRUE(Set("voters", "3").ok());
  EXPECT_NE(machine_->digest(), before);
  ASSERT_TRUE(Set("voters", "5").ok());
  ASSERT_TRUE(Set("healing", "on").ok());
  ASSERT_TRUE(Set("healing", "").ok());
  ASSERT_TRUE(Set("zone/a2", "eu-1").ok());
  Restart();
  EXPECT_THAT(machine_->Settings(), ElementsAre(Pair("voters", "5"), Pair("zone/a2", "eu-1")));
  EXPECT_EQ(machine_->view()->revision().value, 1) << "settings create no revision";
}

TEST_P(StoreClusterTest, ARefusedSettingChangesNothing) {
  const uint64_t before = machine_->digest();
  EXPECT_EQ(Set("voters", "4").code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(Set("drained/77", "on"), api::ErrMemberNotFound());
  EXPECT_EQ(machine_->digest(), before);
  EXPECT_THAT(machine_->Settings(), IsEmpty());
}

TEST_P(StoreClusterTest, ARecoverySkipsRevisionsAndRemembersFromWhereItContinued) {
  ASSERT_TRUE(Set("drained/3", "on").ok());
  const Command put{.request = {.node = 1, .sequence = 1}, .body = api::PutRequest{.key = "a", .value = "x"}};
  Apply(raft::EntryType::kNormal, EncodeCommand(put));
  const api::AlarmRequest alarm{
      .action = api::AlarmAction::kActivate, .member_id = 3, .alarm = api::AlarmType::kNoSpace};
  Apply(raft::EntryType::kNormal, EncodeCommand({.request = {.node = 1, .sequence = 1}, .body = alarm}));
  const ApplyOutcome outcome = Configure(
      {.voters = {{1}}}, api::RecoveryRequest{.lost = {3, 0xa2}, .last_term = 4, .last_index = 9, .revisions = 1000});
  EXPECT_TRUE(outcome.members_changed);
  EXPECT_EQ(outcome.compactions.size(), 1u);
  ASSERT_NE(outcome.events, nullptr);
  EXPECT_TRUE(outcome.events->too_large) << "live watchers must find out that revisions are missing";
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(machine_->view()->revision().value, 1002);
    EXPECT_EQ(machine_->view()->compacted().value, 1002);
    EXPECT_EQ(machine_->view()->Range({.key = "a"})->count, 1);
    EXPECT_THAT(machine_->Settings(), IsEmpty());
    EXPECT_THAT(machine_->Alarms(), IsEmpty()) << "the lost member cannot withdraw it";
    const raft::LogEnd end{.term = {4}, .index = {9}};
    EXPECT_THAT(machine_->LeftBehind(), ElementsAre(Pair(3, end), Pair(0xa2, end)));
    Restart();
  }
  Apply(raft::EntryType::kNormal, EncodeCommand(put));
  EXPECT_EQ(machine_->view()->revision().value, 1003);
}

TEST_P(StoreClusterTest, ARemovedMemberTakesItsSettingsAlong) {
  for (const char* name : {"drained/a2", "drained/3"}) ASSERT_TRUE(Set(name, "on").ok());
  ASSERT_TRUE(Set("zone/a2", "b").ok());
  ASSERT_TRUE(Set("voters", "5").ok());
  Configure({.voters = {{1}}, .outgoing_voters = {}, .learners = {{3}}}, api::MemberRemoveRequest{.id = 0xa2});
  EXPECT_THAT(machine_->Settings(), ElementsAre(Pair("drained/3", "on"), Pair("voters", "5")));
  Restart();
  EXPECT_THAT(machine_->Settings(), ElementsAre(Pair("drained/3", "on"), Pair("voters", "5")));
}

TEST_P(StoreClusterTest, VotersTakeEffectWithTheLastEntryOfTheChange) {
  Configure({.voters = {{1}}, .outgoing_voters = {}, .learners = {{0xa2}, {3}, {4}}}, api::MemberAddRequest{.id = 4});
  ASSERT_TRUE(machine_->Members()[2].awaits_vote);
  const api::VotersRequest voters{.ids = {3, 0xa2}, .why = "1 is lost", .unix_seconds = -5};
  EXPECT_THAT(Configure({.voters = {{0xa2}, {3}}, .outgoing_voters = {{1}}, .learners = {{4}}}, voters).answers,
              IsEmpty());
  EXPECT_THAT(machine_->VoterChanges(), IsEmpty());
  Restart();
  const uint64_t before = machine_->digest();
  const ApplyOutcome last = EndChange({.voters = {{0xa2}, {3}}, .outgoing_voters = {}, .learners = {{1}, {4}}});
  EXPECT_EQ(last.answers.size(), 1u);
  EXPECT_TRUE(last.members_changed);
  EXPECT_NE(machine_->digest(), before);
  const auto check = [this, &voters] {
    EXPECT_THAT(machine_->VoterChanges(), ElementsAre(voters));
    std::map<uint64_t, bool> learners;
    for (const api::Member& member : machine_->Members()) {
      learners.emplace(member.id, member.is_learner);
      EXPECT_FALSE(member.awaits_vote) << member.id;
    }
    EXPECT_THAT(learners, ElementsAre(Pair(1, true), Pair(3, false), Pair(4, true), Pair(0xa2, false)));
  };
  check();
  Restart();
  check();
}

TEST_P(StoreClusterTest, TheLastHundredVoterChangesAreKept) {
  for (int64_t i = 1; i <= 101; ++i) Configure({.voters = {{1}}}, api::VotersRequest{.ids = {1}, .unix_seconds = i});
  const auto check = [this] {
    const std::vector<api::VotersRequest> changes = machine_->VoterChanges();
    ASSERT_EQ(changes.size(), 100u);
    for (size_t i = 0; i < changes.size(); ++i) EXPECT_EQ(changes[i].unix_seconds, 101 - static_cast<int64_t>(i));
  };
  check();
  Restart();
  check();
}

TEST_P(StoreClusterTest, AnInstalledSnapshotBringsThem) {
  const auto disk = std::make_shared<MemoryDisk>();
  const std::unique_ptr<StateMachine> other = *StateMachine::Open(std::make_shared<MemoryEngine>(disk), {});
  ASSERT_TRUE(Set("voters", "7").ok());
  Configure({.voters = {{1}}}, api::VotersRequest{.ids = {1}, .why = "x"});
  ASSERT_TRUE(machine_->Flush().ok());
#ifdef REGENT_STORE_ROCKSDB
  if (GetParam() == "rocksdb") {
    const std::string folder = ::testing::TempDir() + "regent_store_cluster_snapshot";
    std::filesystem::remove_all(folder);
    ASSERT_TRUE(machine_->Checkpoint(folder).ok());
    other->Replace(*OpenRocksEngine(folder, 8, RocksOptions{.memory_bytes = 8 << 20}));
  } else
#endif
  {
    other->Replace(open_());
  }
  EXPECT_THAT(other->Settings(), ElementsAre(Pair("voters", "7")));
  EXPECT_THAT(other->VoterChanges(), ElementsAre(api::VotersRequest{.ids = {1}, .why = "x"}));
  EXPECT_EQ(other->digest(), machine_->digest());
}

INSTANTIATE_TEST_SUITE_P(Engines, StoreClusterTest, ::testing::Values("memory", "rocksdb"),
                         [](const auto& kind) { return kind.param; });

TEST(ClusterRows, GoodSettingsAreAccepted) {
  const std::string longest = "a" + std::string(61, '-') + "Z";
  for (const auto& [name, value] :
       std::vector<std::pair<std::string, std::string>>{{"voters", "1"},
                                                        {"voters", "7"},
                                                        {"voters", ""},
                                                        {"healing", "on"},
                                                        {"healing", "off"},
                                                        {"drained/1", "on"},
                                                        {"drained/ffffffffffffffff", ""},
                                                        {"zone/8e9e05c52164694d", "eu.west_1-b"},
                                                        {"zone/1", longest}}) {
    EXPECT_TRUE(CheckSetting({name, value}).ok()) << CheckSetting({name, value});
  }
}

TEST(ClusterRows, ABadSettingIsRefusedWithWhatToDo) {
  const auto text = [](const std::string& name, const std::string& value) {
    const absl::Status status = CheckSetting({name, value});
    EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument) << name << " " << value;
    return std::string(status.message());
  };
  EXPECT_EQ(text("voters", "4"), "the setting voters cannot be \"4\": it must be 1, 3, 5 or 7");
  EXPECT_EQ(
      text("voter", "3"),
      "there is no setting \"voter\"; the settings are voters, standbys, healing, drained/ID, zone/ID, expect-backups, "
      "archive-interval, archive-keep, archive-rate, archive-metered, archive-proxy, event-guard");
  for (const char* value : {"0", "9", "03", " 3", "three", "-1"}) text("voters", value);
  EXPECT_THAT(text("healing", "yes"), HasSubstr("it must be on or off"));
  EXPECT_THAT(text("drained/1", "off"), HasSubstr("on, or empty"));
  for (const char* id : {"", "0", "01", "A2", "x", "11111111111111111", "1/2", " 1"}) {
    EXPECT_THAT(text(std::string("drained/") + id, "on"),
                HasSubstr("must name a member: drained/ID, with the ID that etcdctl member list prints"));
  }
  for (const std::string& zone : {std::string(64, 'a'), std::string("-a"), std::string("a."), std::string("a b"),
                                  std::string("\0", 1), std::string("ä")}) {
    EXPECT_THAT(text("zone/1", zone), HasSubstr("a Kubernetes label value"));
  }
  EXPECT_THAT(text(std::string(100'000, '\n'), ""), AllOf(HasSubstr("there is no setting \"\\n"), HasSubstr("…\"")));
  EXPECT_LT(text("", "").size(), 1000u);
}

TEST(ClusterRows, TheNameOfAMembersSettingComesBack) {
  for (const uint64_t id : {uint64_t{1}, uint64_t{0x10}, uint64_t{0xa2}, ~uint64_t{0}}) {
    EXPECT_EQ(MemberOfSetting(MemberSetting(kZoneSettings, id)), id);
  }
  EXPECT_EQ(MemberSetting(kDrainedSettings, 0xa2), "drained/a2");
  EXPECT_EQ(MemberOfSetting("voters"), std::nullopt);
}

TEST(ClusterRows, AVoterChangeComesBackAndAMalformedOneIsTold) {
  EXPECT_EQ(VoterChangeRow(9), std::string("mh\0\0\0\0\0\0\0\x09", 10));
  const api::VotersRequest change{.ids = {1, 2}, .why = "x", .unix_seconds = 3};
  const std::string value = EncodeVoterChange(change);
  EXPECT_EQ(value, std::string("\0\0\0\0\0\0\0\3\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2x", 26));
  EXPECT_EQ(ParseVoterChange(value), change);
  for (size_t size = 0; size < value.size() - 1; ++size) EXPECT_FALSE(ParseVoterChange(value.substr(0, size))) << size;
}

}  // namespace
}  // namespace regent::storage
