#include "server/startup/start/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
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
    "secret = 10111213-14151617-18191a1b-1c1d1e1f-fc2e2c73\n";

ClusterFile ShopFile() { return ParseClusterFile(kShopFile).value(); }

std::string ErrorAfter(const std::string& old_text, const std::string& new_text) {
  return std::string(ParseClusterFile(absl::StrReplaceAll(kShopFile, {{old_text, new_text}})).status().message());
}

TEST(ClusterFile, IsReadAndWritten) {
  const ClusterFile file = ShopFile();
  EXPECT_EQ(file.name, "shop-17");
  EXPECT_EQ(file.nodes, (std::vector<JoinTarget>{{"10.0.0.1", 2380}, {"n2.example", 2380}, {"fd00::3", 2390}}));
  EXPECT_EQ(file.secret, "\20\21\22\23\24\25\26\27\30\31\32\33\34\35\36\37");
  EXPECT_EQ(ParseClusterFile(FormatClusterFile(file)).value(), file);
}

TEST(ClusterFile, IsReadAsPeopleSaveIt) {
  const std::string saved =
      "\xef\xbb\xbf" +
      absl::StrReplaceAll(
          kShopFile,
          {{"\n", " \r\n  "}, {"name = shop-17", "Name: \"shop-17\" # ours"}, {", ", " "}, {"1a1b", "1A1B"}});
  EXPECT_EQ(ReadClusterFile(saved).value(), ShopFile());
  EXPECT_EQ(ReadClusterFile(PackClusterFile(saved)).value(), ShopFile());
}

TEST(ClusterFile, ASemicolonNeverHidesANode) {
  for (const char* separator : {" ; ", " ;", ";", " ;\n", "\n; ", "\" ; \""}) {
    const absl::StatusOr<ClusterFile> file = ParseClusterFile(
        absl::StrReplaceAll(kShopFile, {{"1, ", "1 ; "}, {"example, ", std::string("example") + separator}}));
    EXPECT_EQ(file.value_or(ClusterFile()), ShopFile()) << separator << file.status();
  }
  EXPECT_EQ(ParseClusterFile(absl::StrReplaceAll(kShopFile, {{"example, ", "example ; "}})).value(), ShopFile());
  EXPECT_THAT(ErrorAfter(":2390", ":2390 ; our shop"),
              HasSubstr("line 4: the words after \";\" may be nodes or a comment"));
}

// As a mail program does it, between words.
std::string Wrapped(const std::string& text, size_t columns, const std::string& prefix) {
  std::string wrapped;
  for (std::string line : std::vector<std::string>(absl::StrSplit(text, '\n'))) {
    for (size_t end = 0; line.size() > columns && (end = line.rfind(' ', columns)) != std::string::npos;) {
      wrapped += prefix + line.substr(0, end) + "\n";
      line.erase(0, end + 1);
    }
    wrapped += prefix + line + "\n";
  }
  return wrapped;
}

TEST(ClusterFile, SurvivesMail) {
  ClusterFile file = ShopFile();
  ASSERT_TRUE(
      SetInClusterFile("nodes", "n1.shop-17.example n2.shop-17.example:2390 fd00::3 10.0.0.4 n5:2390 n6", file).ok());
  const std::string mail = "Subject: Regent cluster\n\nHello Ann,\n\nRegent cluster\n" + FormatClusterFile(file) +
                           "Thanks\n\n-- \nBob, phone: 555 0100\nhttps://example.com/?a=b\n";
  for (size_t columns = 32; columns < 100; ++columns) {
    for (const char* prefix : {"", "> "}) {
      const absl::StatusOr<std::optional<ClusterFile>> read = ReadClusterFile(Wrapped(mail, columns, prefix));
      EXPECT_EQ(read.value_or(std::nullopt), file) << columns << prefix << read.status();
    }
  }
}

TEST(ClusterFile, NoValueIsSkippedAsText) {
  EXPECT_THAT(ErrorAfter(", n2", "\nn2"), HasSubstr("line 5: expected NAME = VALUE"));
  EXPECT_THAT(ErrorAfter("voters = 5", "# this shop must survive two failures\nvoters 5"),
              HasSubstr("line 6: expected NAME"));
  EXPECT_THAT(ErrorAfter("regent cluster 1", "voters = 5\nregent cluster 1"),
              HasSubstr("line 1: the line \"regent cluster 1\" must"));
  EXPECT_THAT(std::string(ParseClusterFile(std::string(kShopFile) + "voter = 5\n").status().message()),
              HasSubstr("line 8: \"voter\" is"));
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
  EXPECT_THAT(ErrorAfter("1617", "1607"), HasSubstr("line 7: the secret is incomplete or mistyped"));
  EXPECT_THAT(ErrorAfter("1617", "1607"), Not(HasSubstr("10111213")));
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

TEST(Founding, AnOperatorCanLeaveOutOnlySilentMachines) {
  const auto check = [](const std::string& absent, uint64_t process, const RollCall& roll) {
    return std::string(CheckCreationWithout(absent, ShopFile(), process, roll, roll).message());
  };
  const RollCall roll = AllWaitingBut(1, absl::UnavailableError(""));
  EXPECT_EQ(check("N2.example:2380", 1, roll), "");
  EXPECT_THAT(check("n2.example", 3, roll), HasSubstr("run this command on 10.0.0.1"));
  EXPECT_THAT(check("n4", 1, roll), HasSubstr("does not list n4"));
  EXPECT_THAT(check("n2.example,10.0.0.1", 1, roll), HasSubstr("only machines that do not answer"));
  EXPECT_THAT(check("n2.example", 1, AllWaitingBut(1, absl::UnauthenticatedError(""))), HasSubstr("do not answer"));
  EXPECT_TRUE(absl::IsAborted(CheckCreationWithout("n2.example", ShopFile(), 1, AllWaiting(), roll)));
  RollCall two_silent = roll;
  two_silent[2] = roll[1];
  EXPECT_THAT(check("n2.example", 1, two_silent), HasSubstr("waits for [fd00::3]:2390 (no answer)"));
  EXPECT_EQ(check("n2.example,[fd00::3]:2390", 1, two_silent), "");
}

TEST(Founding, TheFirstMachineIsLeftOutOnlyIfNoOtherOneHearsIt) {
  RollCall roll = AllWaitingBut(0, absl::UnavailableError(""));
  roll[1]->first = 0;
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckCreationWithout("10.0.0.1", ShopFile(), 2, roll, roll)));
  roll[2]->first = 0;
  EXPECT_EQ(CheckCreationWithout("10.0.0.1", ShopFile(), 2, roll, roll), absl::OkStatus());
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
