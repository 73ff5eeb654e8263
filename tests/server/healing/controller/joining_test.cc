// Nodes join a running cluster with tokens, through any member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>

#include "server/healing/controller/join_secret.h"
#include "server/healing/placement/placement.h"
#include "server/transport/messages/join_limits.h"
#include "storage/cluster/cluster_settings.h"
#include "tests/server/virtual_cluster.h"

namespace regent::server {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class JoiningTest : public ::testing::Test {
 protected:
  explicit JoiningTest(NodeMutants mutants = {})
      : cluster_(3, [this, mutants](NodeOptions& options) {
          options.incarnation = 100 + options.member_id;
          options.key = std::string(31, 'k') + static_cast<char>(options.member_id % 251);
          options.peer_urls = {"https://10.0.0." + std::to_string(options.member_id) + ":2380"};
          options.self_healing = true;
          options.unix_seconds = [this] { return static_cast<double>(clock_); };
          options.mutants = mutants;
        }) {
    cluster_.AwaitLeader();
    cluster_.RunFor(seconds(3));  // the command format rises, the members publish their keys
  }

  std::string Token(TokenTerms terms = {}) {
    std::optional<absl::StatusOr<IssuedToken>> token;
    cluster_.node(1).control().IssueToken(terms, [&token](absl::StatusOr<IssuedToken> issued) { token = issued; });
    EXPECT_TRUE(cluster_.RunUntil([&token] { return token.has_value(); }));
    EXPECT_TRUE(token->ok()) << token->status();
    return (*token)->secret;
  }
  using Answer = std::shared_ptr<std::optional<absl::StatusOr<JoinAnswer>>>;
  Answer Ask(uint64_t through, const std::string& secret, const std::string& name, char key) {
    auto answer = std::make_shared<std::optional<absl::StatusOr<JoinAnswer>>>();
    cluster_.node(through).Join({.secret = secret,
                                 .key = std::string(32, key),
                                 .name = name,
                                 .zone = "z",
                                 .peer_urls = {"https://" + name + ":2380"}},
                                [answer](absl::StatusOr<JoinAnswer> joined) { *answer = std::move(joined); });
    return answer;
  }
  absl::StatusOr<JoinAnswer> Join(const std::string& secret, const std::string& name, char key, uint64_t through = 1) {
    const Answer answer = Ask(through, secret, name, key);
    EXPECT_TRUE(cluster_.RunUntil([&answer] { return answer->has_value(); }));
    return **answer;
  }
  std::vector<api::Member> Members() { return cluster_.store(cluster_.leader()).Members(); }

  int64_t clock_ = 1'000'000;
  VirtualCluster cluster_;
};

TEST_F(JoiningTest, AClusterThatHealsItselfFromTheStartHasTheSettingAndKnowsTheKeys) {
  EXPECT_EQ(cluster_.store(1).Settings().at("healing"), "on");
  std::set<std::string> keys;
  for (const api::Member& member : Members()) keys.insert(member.key);
  EXPECT_THAT(keys, SizeIs(3));
}

TEST_F(JoiningTest, ANodeJoinsThroughAFollowerAndBecomesALearnerWithItsZone) {
  const std::string secret = Token();
  const absl::StatusOr<JoinAnswer> answer = Join(secret, "n4", 'a', cluster_.AnyFollower());
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->cluster_id, 7u);
  EXPECT_THAT(answer->members, SizeIs(4));
  const std::vector<api::Member> members = Members();
  const auto joined = std::find_if(members.begin(), members.end(),
                                   [&](const api::Member& member) { return member.id == answer->member_id; });
  ASSERT_NE(joined, members.end());
  EXPECT_TRUE(joined->is_learner);
  EXPECT_EQ(joined->key, std::string(32, 'a'));
  EXPECT_EQ(cluster_.store(1).Settings().at(storage::MemberSetting("own-zone/", joined->id)), "z");
}

TEST_F(JoiningTest, OfManyNodesWithATokenForTwoExactlyTwoJoin) {
  const std::string secret = Token({.uses = 2});
  std::vector<Answer> answers;
  for (uint64_t i = 0; i < 9; ++i) {
    answers.push_back(Ask(i % 3 + 1, secret, "new" + std::to_string(i), static_cast<char>('a' + i)));
  }
  size_t joined = 0;
  for (const Answer& answer : answers) {
    ASSERT_TRUE(cluster_.RunUntil([&answer] { return answer->has_value(); }));
    if ((*answer)->ok()) {
      ++joined;
    } else {
      EXPECT_EQ((*answer)->status().code(), absl::StatusCode::kPermissionDenied);
      EXPECT_THAT(std::string((*answer)->status().message()), HasSubstr("used up"));
    }
  }
  EXPECT_EQ(joined, 2u);
  EXPECT_THAT(Members(), SizeIs(5));
}

TEST_F(JoiningTest, ARepeatedJoinGetsTheSameAnswerWithoutAnotherUse) {
  const std::string secret = Token({.uses = 1});
  const absl::StatusOr<JoinAnswer> first = Join(secret, "n4", 'a');
  ASSERT_TRUE(first.ok()) << first.status();
  for (const uint64_t through : {1, 2, 3}) {
    const absl::StatusOr<JoinAnswer> again = Join(secret, "n4", 'a', through);
    ASSERT_TRUE(again.ok()) << again.status();
    EXPECT_EQ(again->member_id, first->member_id);
  }
  EXPECT_EQ(Join(secret, "n5", 'b').status().code(), absl::StatusCode::kPermissionDenied);
}

TEST_F(JoiningTest, UnknownExpiredAndRevokedTokensAreRefusedWithTheReason) {
  EXPECT_THAT(std::string(Join(std::string(16, 'x'), "n4", 'a').status().message()), HasSubstr("does not know"));
  const std::string secret = Token({.ttl = minutes(1)});
  clock_ += 60;
  EXPECT_THAT(std::string(Join(secret, "n4", 'a').status().message()), HasSubstr("has expired"));
  const std::string other = Token();
  std::optional<absl::Status> revoked;
  cluster_.node(2).control().RevokeTokens([&revoked](const absl::Status& status) { revoked = status; });
  ASSERT_TRUE(cluster_.RunUntil([&revoked] { return revoked.has_value(); }));
  EXPECT_TRUE(revoked->ok()) << *revoked;
  EXPECT_THAT(std::string(Join(other, "n4", 'a').status().message()), HasSubstr("was revoked"));
  EXPECT_THAT(Members(), SizeIs(3));
}

TEST_F(JoiningTest, AnExpiredTokenStaysRefusedWhenTheClocksGoBack) {
  clock_ = 1'800'000'000;
  const std::string seen_expired = Token({.ttl = minutes(1)}), other = Token();
  clock_ += 60;
  cluster_.RunFor(std::chrono::seconds(7));
  clock_ -= 50;
  EXPECT_EQ(Join(seen_expired, "n4", 'a').status().code(), absl::StatusCode::kPermissionDenied);
  clock_ = 100;
  EXPECT_THAT(std::string(Join(other, "n4", 'a').status().message()), HasSubstr("set that clock"));
}

TEST_F(JoiningTest, ACopiedMachineAndANameThatIsInUseAreRefused) {
  const std::string secret = Token();
  EXPECT_THAT(std::string(Join(secret, "m2", 'a').status().message()), HasSubstr("--name"));
  const absl::StatusOr<JoinAnswer> joined = Join(secret, "n4", 'a');
  ASSERT_TRUE(joined.ok()) << joined.status();
  cluster_.StartJoined(*joined, "n4");
  ASSERT_TRUE(cluster_.RunUntil([&] {
    const std::vector<api::Member> members = Members();
    return std::any_of(members.begin(), members.end(), [&](const api::Member& member) {
      return member.id == joined->member_id && member.incarnation != 0;
    });
  }));
  const absl::StatusOr<JoinAnswer> copy = Join(secret, "n5", 'a');
  EXPECT_EQ(copy.status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_THAT(std::string(copy.status().message()), HasSubstr("copy"));
}

TEST_F(JoiningTest, ACopiedMachineIsRefusedByAMemberThatDoesNotKnowThatTheOriginalHasStarted) {
  const std::string secret = Token();
  const absl::StatusOr<JoinAnswer> joined = Join(secret, "n4", 'a');
  ASSERT_TRUE(joined.ok()) << joined.status();
  cluster_.RunFor(seconds(1));
  const uint64_t behind = cluster_.AnyFollower();
  cluster_.StallApply(behind, seconds(5));
  cluster_.StartJoined(*joined, "n4");
  cluster_.RunFor(seconds(3));
  EXPECT_EQ(Join(secret, "n5", 'a', behind).status().code(), absl::StatusCode::kAlreadyExists);
}

TEST_F(JoiningTest, AReinstalledMachineTakesItsOldPlaceWithinThirtySeconds) {
  cluster_.RunFor(seconds(10));
  const uint64_t old = cluster_.AnyFollower();
  const std::string secret = Token(), name = "m" + std::to_string(old);
  cluster_.Crash(old);
  EXPECT_EQ(Join(secret, name, 'a', cluster_.leader()).status().code(), absl::StatusCode::kAlreadyExists);
  cluster_.RunFor(seconds(12));
  const absl::StatusOr<JoinAnswer> joined = Join(secret, name, 'a', cluster_.leader());
  ASSERT_TRUE(joined.ok()) << joined.status();
  cluster_.StartJoined(*joined, name);
  ASSERT_TRUE(cluster_.RunUntil([this] { return Members().size() == 3; }));
  for (const api::Member& member : Members()) {
    EXPECT_NE(member.id, old);
    EXPECT_FALSE(member.is_learner) << member.name;
  }
}

TEST_F(JoiningTest, EtcdsCallThatAddsAMemberIsRefusedBecauseItHasNoKey) {
  const absl::Status added =
      cluster_.Propose(1, api::MemberAddRequest{.peer_urls = {"https://n9:2380"}, .is_learner = true}).status();
  EXPECT_THAT(std::string(added.message()), HasSubstr("use regent join"));
}

TEST_F(JoiningTest, TheStoreHoldsTheHashOfASecretButNotTheSecret) {
  const std::string secret = Token();
  const std::vector<api::Admission> admissions = cluster_.store(1).Admissions();
  ASSERT_THAT(admissions, SizeIs(1));
  EXPECT_EQ(admissions[0].hash, HashJoinSecret(secret));
  EXPECT_EQ(cluster_.FilesWith(1, HashJoinSecret(secret)) > 0, true) << "the search works";
  EXPECT_EQ(cluster_.FilesWith(1, secret), 0u);
}

class SparesTest : public JoiningTest {
 protected:
  SparesTest() { EXPECT_TRUE(cluster_.Propose(1, api::SettingRequest{"standbys", "0"}).ok()); }

  absl::StatusOr<SpareAnswer> Report(char key, uint64_t process = 1) {
    return cluster_.Await<SpareAnswer>([&](api::Done<SpareAnswer> done) {
      cluster_.node(cluster_.leader())
          .OnSpareReport(std::string(32, key), {.process = process, .peer_urls = {"https://s:1"}}, std::move(done));
    });
  }
  storage::SettingMap Settings() { return cluster_.store(cluster_.leader()).Settings(); }

  const std::string secret_ = Token();
};

TEST_F(SparesTest, ASpareIsNoMemberAndAlwaysGetsTheSameAnswer) {
  const absl::StatusOr<JoinAnswer> joined = Join(secret_, "s", 'a', cluster_.AnyFollower());
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_TRUE(joined->is_spare);
  EXPECT_THAT(Members(), SizeIs(3));
  for (const std::string& secret : {secret_, std::string()})
    EXPECT_EQ(Join(secret, "s", 'a', 2)->member_id, joined->member_id);
  EXPECT_EQ(Join(secret_, "copy", 'a').status(), KeyInUseError());
  EXPECT_THAT(std::string(Join(secret_, "s", 'b').status().message()), HasSubstr("--name"));
  EXPECT_THAT(Report('a')->members, SizeIs(3));
  ASSERT_TRUE(cluster_.Propose(cluster_.leader(), api::MemberRemoveRequest{.id = joined->member_id}).ok());
  EXPECT_TRUE(absl::IsPermissionDenied(Report('a').status()));
  EXPECT_TRUE(absl::IsPermissionDenied(Join("", "s", 'a').status()));
}

TEST_F(SparesTest, ASpareWithATwinWaitsAndThenKeepsItsSettingsAsAStandby) {
  const uint64_t spare = Join(secret_, "s", 'a')->member_id;
  ASSERT_TRUE(cluster_.Propose(1, api::SettingRequest{storage::MemberSetting("zone/", spare), "b"}).ok());
  ASSERT_TRUE(cluster_.Propose(1, api::SettingRequest{"standbys", "1"}).ok());
  for (uint64_t second = 0; second < 20; ++second, cluster_.RunFor(seconds(1)))
    ASSERT_FALSE(Report('a', second % 2)->is_member);
  for (int second = 0; second < 45 && !Report('a')->is_member; ++second) cluster_.RunFor(seconds(1));
  const absl::StatusOr<JoinAnswer> standby = Join("", "s", 'a');
  ASSERT_TRUE(standby.ok() && !standby->is_spare) << standby.status();
  EXPECT_EQ(storage::DecodeSettings(Settings()).Of(standby->member_id).zone(), "b");
  EXPECT_THAT(storage::SparesIn(Settings()), SizeIs(0));
}

TEST_F(SparesTest, ANamesakeRetiresASilentSpareWhichReturnsWithASuffix) {
  ASSERT_TRUE(Join(secret_, "s", 'a').ok());
  cluster_.RunFor(seconds(12));
  ASSERT_TRUE(Join(secret_, "s", 'b').ok());
  ASSERT_TRUE(Join("", "s", 'a')->is_spare);
  EXPECT_THAT(storage::SparesIn(Settings()),
              ::testing::ElementsAre(::testing::Field(&storage::NodeRecord::name, "s"),
                                     ::testing::Field(&storage::NodeRecord::name, "s-616161")));
}

TEST_F(SparesTest, BeyondTheLimitANodeIsRefusedUntilASpareIsLost) {
  const auto join = [this](size_t number) {
    const std::string name = "s" + std::to_string(1000 + number);
    return cluster_.Await<JoinAnswer>([&](api::Done<JoinAnswer> done) {
      cluster_.node(1).Join(
          {.secret = secret_, .key = name + std::string(27, '.'), .name = name, .peer_urls = {"https://s:1"}},
          std::move(done));
    });
  };
  for (size_t number = 3; number < kNodesMax; ++number) ASSERT_EQ(join(number).status(), absl::OkStatus());
  EXPECT_THAT(std::string(join(kNodesMax).status().message()), HasSubstr("300 nodes, which is the limit"));
  cluster_.RunFor(seconds(12));
  EXPECT_EQ(join(kNodesMax).status(), absl::OkStatus());
  EXPECT_THAT(storage::RetiredIn(Settings()), SizeIs(1));
}

// The command does not repeat such a request.
TEST(UnkeyedClusterTest, RefusesTokensForGood) {
  VirtualCluster cluster(1);
  cluster.AwaitLeader();
  std::optional<absl::Status> refused;
  cluster.node(1).control().IssueToken({}, [&refused](const auto& token) { refused = token.status(); });
  ASSERT_TRUE(refused.has_value());
  EXPECT_TRUE(absl::IsUnimplemented(*refused)) << *refused;
}

}  // namespace
}  // namespace regent::server
