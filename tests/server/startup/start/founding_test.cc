#include "server/startup/start/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_replace.h"
#include "api/contract/request_text.h"
#include "server/base/config/join_address.h"
#include "server/core/membership/join_rules.h"
#include "server/startup/start/roll_caller.h"
#include "storage/cluster/cluster_settings.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using FoundingKind = FoundingDecision::Kind;

// Format 1. Every later version must read this text.
constexpr char kShopFile[] =
    "regent cluster 1\n"
    "# a comment\n"
    "name = shop-17\n"
    "nodes = 10.0.0.1, n2.example, [fd00::3]:2390\n"
    "voters = 5\n"
    "fleet = s3://backups/fleet\n"
    "secret = 00010203-04050607-08090a0b-0c0d0e0f-be45cb26\n";

ClusterFile ShopFile() { return ParseClusterFile(kShopFile).value(); }

std::string ErrorAfter(const std::string& old_text, const std::string& new_text) {
  return std::string(ParseClusterFile(absl::StrReplaceAll(kShopFile, {{old_text, new_text}})).status().message());
}

TEST(ClusterFile, IsReadAndWritten) {
  const ClusterFile file = ShopFile();
  EXPECT_EQ(file.name, "shop-17");
  EXPECT_EQ(file.nodes, (std::vector<JoinTarget>{{"10.0.0.1", 2380}, {"n2.example", 2380}, {"fd00::3", 2390}}));
  EXPECT_EQ(file.secret, std::string("\0\1\2\3\4\5\6\7\10\11\12\13\14\15\16\17", 16));
  EXPECT_EQ(ParseClusterFile(FormatClusterFile(file)).value(), file);
}

TEST(ClusterFile, IsReadAsPeopleSaveIt) {
  const std::string saved =
      "\xef\xbb\xbf" +
      absl::StrReplaceAll(
          kShopFile,
          {{"\n", " \r\n  "}, {"name = shop-17", "Name: \"shop-17\" # ours"}, {", ", " "}, {"be45", "BE45"}});
  EXPECT_EQ(ReadClusterFile(saved).value(), ShopFile());
  EXPECT_EQ(ReadClusterFile(PackClusterFile(saved)).value(), ShopFile());
}

TEST(ClusterFile, IsRefusedIfItsEndIsMissing) {
  const std::string text = kShopFile;
  for (size_t size = 0; size + 1 < text.size(); ++size)
    EXPECT_FALSE(ParseClusterFile(text.substr(0, size)).ok()) << size;
}

TEST(ClusterFile, IsRefusedFromSixteenKibibytesOn) {
  std::string text = std::string(kShopFile) + "#";
  text.resize(kTokenFileBytesMax - 1, 'c');
  EXPECT_EQ(ReadClusterFile(text).value(), ShopFile());
  EXPECT_THAT(std::string(ReadClusterFile(text + "c").status().message()), HasSubstr("is too long"));
}

TEST(ClusterFile, TheLeaderRefusesAJoinAfterTheRevocation) {
  const api::MemberJoinRequest join{.id = 2,
                                    .name = "n2",
                                    .peer_urls = {"https://10.0.0.2:2380"},
                                    .key = std::string(32, 'k'),
                                    .secret_hash = ShopFile().Hash()};
  const std::vector<api::Member> members;
  const std::vector<api::Admission> admissions;
  JoinFacts facts{.members = members, .admissions = admissions, .cluster_file = {.hash = join.secret_hash}};
  EXPECT_EQ(CheckJoin(facts, join, {}), absl::OkStatus());
  facts.cluster_file.is_revoked = true;
  EXPECT_EQ(CheckJoin(facts, join, {}), absl::PermissionDeniedError("the cluster file was revoked"));
}

TEST(RollCall, ItsTimeoutGrowsUpToFiveTimes) {
  const Settings settings;
  EXPECT_GT(RollTimeout(settings, 0).count(), 0);
  EXPECT_EQ(RollTimeout(settings, 3), 2 * RollTimeout(settings, 0));
  EXPECT_EQ(RollTimeout(settings, 1'000'000), 5 * RollTimeout(settings, 0));
}

TEST(ClusterFile, ErrorsNameTheLineAndTheCause) {
  EXPECT_THAT(ErrorAfter("cluster 1", "cluster 2"),
              HasSubstr("line 1: expected \"regent cluster 1\": if a later version"));
  EXPECT_THAT(ErrorAfter("shop-17", "shop 17"), HasSubstr("line 3: a name has"));
  EXPECT_THAT(ErrorAfter("10.0.0.1", "10.0.0.300"), HasSubstr("line 4: \"10.0.0.300\" is not the address"));
  EXPECT_THAT(ErrorAfter("10.0.0.1", "10.0.0.1-3"), HasSubstr("is not the address"));
  EXPECT_THAT(ErrorAfter("10.0.0.1", "10.0.0.1/24"), HasSubstr("is not the address"));
  EXPECT_THAT(ErrorAfter("n2.example", "10.0.0.1:2380"), HasSubstr("10.0.0.1 is listed twice"));
  EXPECT_THAT(ErrorAfter("10.0.0.1", "a b c d e f g h i j k l m n"), HasSubstr("list 1 to 15 nodes"));
  EXPECT_THAT(ErrorAfter("= 5", "= 4"), HasSubstr("line 5: the setting voters cannot be"));
  EXPECT_THAT(ErrorAfter("voters = 5", "zone/a1 = b"), HasSubstr("no settings of single nodes"));
  EXPECT_THAT(ErrorAfter("voters = 5", "nodes = n4"), HasSubstr("an earlier line has the same name"));
  EXPECT_THAT(ErrorAfter("s3://", "/"), HasSubstr("line 6: expected fleet=s3://"));
  EXPECT_THAT(ErrorAfter("0607", "0617"), HasSubstr("line 7: the secret is incomplete or mistyped"));
  EXPECT_THAT(ErrorAfter("0607", "0617"), Not(HasSubstr("00010203")));
  EXPECT_EQ(ErrorAfter("\nfleet = s3://backups/fleet\n", " "),
            "line 5: the secret needs a line of its own, as secret = VALUE");
  for (const char* own : {"localhost", "127.0.1.1", "0.0.0.0:2390", "::1"})
    EXPECT_THAT(ErrorAfter("10.0.0.1", own), HasSubstr("every machine would take"));
}

TEST(ClusterFile, NoLogShowsItsSecretOrItsHash) {
  EXPECT_EQ(HideJoinToken(PackClusterFile(kShopFile)), "cluster/...");
  EXPECT_EQ(HideJoinToken(std::string(kShopFile) + "# a/b"), "...");
  EXPECT_EQ(api::ShownValue(FirstSettings(ShopFile()).back()), "(hidden)");
}

TEST(ClusterFile, ItsSettingsAreStoredBeforeItAdmitsMachines) {
  storage::SettingMap rows;
  for (const api::SettingRequest& setting : FirstSettings(ShopFile())) {
    EXPECT_FALSE(storage::DecodeSettings(rows).cluster_file.is_valid());
    EXPECT_TRUE(storage::CheckSetting(setting).ok());
    rows[setting.name] = setting.value;
  }
  const storage::ClusterSettings settings = storage::DecodeSettings(rows);
  EXPECT_EQ(settings.cluster_file.hash, ShopFile().Hash());
  EXPECT_EQ(settings.name + " " + settings.fleet.to, "shop-17 s3://backups/fleet");
  EXPECT_EQ(settings.voters, 5U);
}

TEST(RollAnswer, ProvesTheFileAndTheKeyOfItsSender) {
  const std::string key(kIssuerKeyBytes, 'k'), hash = ShopFile().Hash();
  const RollReply reply{
      .payload = EncodeRollAnswer({.process = 300, .first = 7}, key, hash).substr(kFrameHeaderBytes + 1), .key = key};
  const RollAnswer answer = ReadRollAnswer({"n1", 1}, reply, hash).value();
  EXPECT_EQ(WaitingProcess(answer), 300U);
  EXPECT_EQ(answer.first, 7U);
  EXPECT_EQ(answer.sender, (JoinTarget{"n1", 1, {.issuer_key = key}}));
  EXPECT_TRUE(absl::IsUnauthenticated(ReadRollAnswer({}, reply, std::string(hash.size(), 'x')).status()));
  EXPECT_FALSE(ReadRollAnswer({}, {.payload = reply.payload, .key = std::string(kIssuerKeyBytes, 'o')}, hash).ok());
  for (size_t i = 0; i < reply.payload.size(); ++i) {
    RollReply changed = reply;
    changed.payload[i] ^= 1;
    EXPECT_FALSE(ReadRollAnswer({}, changed, hash).ok()) << i;
    EXPECT_FALSE(ReadRollAnswer({}, {.payload = reply.payload.substr(0, i), .key = key}, hash).ok()) << i;
  }
}

// All three machines wait, as the processes 1, 2 and 3, and have heard the first one.
RollCall AllWaiting() {
  RollCall roll;
  for (const JoinTarget& node : ShopFile().nodes)
    roll.emplace_back(RollAnswer{.process = roll.size() + 1, .first = 1, .sender = node});
  return roll;
}

RollCall AllWaitingBut(size_t index, const absl::StatusOr<RollAnswer>& answer) {
  RollCall roll = AllWaiting();
  roll[index] = answer;
  return roll;
}

TEST(Founding, OnlyTheFirstMachineCreatesTheCluster) {
  EXPECT_EQ(DecideOnRollCall(ShopFile(), 1, AllWaiting(), AllWaiting()).kind, FoundingKind::kCreate);
  const FoundingDecision second = DecideOnRollCall(ShopFile(), 2, AllWaiting(), AllWaiting());
  EXPECT_EQ(second.kind, FoundingKind::kWait);
  EXPECT_THAT(second.why, HasSubstr("waits for 10.0.0.1 to create the cluster shop-17"));
}

TEST(Founding, NeedsTheSameProcessesInTwoRollCalls) {
  for (const RollCall& before : {RollCall(), AllWaitingBut(2, absl::UnavailableError("")),
                                 AllWaitingBut(2, RollAnswer{.process = 9, .first = 1})})
    EXPECT_EQ(DecideOnRollCall(ShopFile(), 1, before, AllWaiting()).kind, FoundingKind::kWait);
}

TEST(Founding, WaitsAndSaysForWhom) {
  const auto why = [](const absl::StatusOr<RollAnswer>& second) {
    const RollCall roll = AllWaitingBut(1, second);
    const FoundingDecision decision = DecideOnRollCall(ShopFile(), 1, roll, roll);
    return decision.kind == FoundingKind::kWait ? decision.why : "";
  };
  EXPECT_THAT(why(absl::UnavailableError("")), HasSubstr("waits for n2.example (no answer), to"));
  EXPECT_THAT(why(absl::UnauthenticatedError("")), HasSubstr("n2.example (another cluster or cluster file)"));
  EXPECT_THAT(why(RollAnswer{.process = 2, .first = 2, .sender = {"n2.example", 2380}}),
              HasSubstr("waits for n2.example to reach 10.0.0.1"));
}

TEST(Founding, OneMachineDoesNotAnswerForAnother) {
  const RollCall roll = AllWaitingBut(1, AllWaiting()[0]);
  const FoundingDecision decision = DecideOnRollCall(ShopFile(), 1, roll, roll);
  EXPECT_EQ(decision.kind, FoundingKind::kWait);
  EXPECT_THAT(decision.why, HasSubstr("10.0.0.1 leads to the same machine"));
}

TEST(Founding, AMachineWithTracesOfAClusterOnlyJoins) {
  const RollCall roll = AllWaitingBut(0, absl::UnavailableError(""));
  const FoundingDecision decision = DecideOnRollCall(ShopFile(), 0, roll, roll);
  EXPECT_EQ(decision.kind, FoundingKind::kWait);
  EXPECT_THAT(decision.why, HasSubstr("mount this node's disk"));
}

TEST(Founding, OneMemberIsEnoughToJoin) {
  RollCall roll =
      AllWaitingBut(2, RollAnswer{.state = RollAnswer::State::kMember, .sender = {"n3", 1, {.issuer_key = "key"}}});
  roll[1] = absl::UnavailableError("");
  const FoundingDecision decision = DecideOnRollCall(ShopFile(), 1, {}, roll);
  EXPECT_EQ(decision.kind, FoundingKind::kJoin);
  EXPECT_EQ(decision.members, (std::vector<JoinTarget>{{"n3", 1, {"key", ShopFile().secret}}}));
  roll[2]->state = RollAnswer::State::kRevoked;
  EXPECT_EQ(DecideOnRollCall(ShopFile(), 1, {}, roll).kind, FoundingKind::kRefuse);
}

}  // namespace
}  // namespace regent::server
