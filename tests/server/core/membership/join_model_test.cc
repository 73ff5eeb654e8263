// Random tokens, joins, removals and revocations, checked by the leader's rules and applied by the store, compared with a
// model that only counts: no token admits more nodes than it may, and no two members have the same key.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>

#include "raft/configuration.h"
#include "server/core/membership/join_rules.h"
#include "storage/state/command.h"
#include "storage/state/state_machine.h"
#include "tests/support/memory_engine.h"

namespace regent::server {
namespace {

class JoinModel {
 public:
  JoinModel(uint64_t seed, const NodeMutants& mutants) : random_(seed), mutants_(mutants) {
    EXPECT_TRUE(Apply(api::MemberBootstrapRequest{.members = {{.id = 1, .name = "first"}}}).ok());
  }

  // Returns the first broken guarantee; empty: none.
  std::string Run(int steps) {
    for (int step = 0; step < steps && broken_.empty(); ++step) {
      now_ += Draw(5);
      const uint64_t action = Draw(12);
      if (action == 0) {
        Create();
      } else if (action == 1 && Draw(10) == 0) {
        Revoke();
      } else if (action == 2) {
        Remove();
      } else if (action == 3) {
        Publish();
      } else {
        Join();
      }
    }
    return broken_;
  }

  uint64_t joined = 0, refused = 0, expired = 0, copies = 0;

 private:
  struct Token {
    int64_t expires = 0;
    uint64_t uses = 0;
    bool revoked = false;
  };

  uint64_t Draw(uint64_t below) { return random_() % below; }
  std::string Hash(char kind, uint64_t number) {
    std::string hash = kind + std::to_string(number);
    hash.resize(32, '.');
    return hash;
  }

  absl::Status Apply(api::WriteRequest request, uint64_t node = 1) {
    const std::string command =
        storage::EncodeCommand({.request = {.node = node, .sequence = 1}, .body = std::move(request)});
    const raft::Entry entry{.index = {store_->applied().value + 1},
                            .term = {1},
                            .type = raft::EntryType::kConfiguration,
                            .data = raft::Encode(raft::ConfigurationEntry{{.voters = {{1}}}, command})};
    return store_->Apply({&entry, 1}, [](std::string_view) { return false; }).answers[0].result.status();
  }

  void Create() {
    const Token token{.expires = now_ + static_cast<int64_t>(Draw(300)), .uses = Draw(3) + 1};
    tokens_.push_back(token);
    EXPECT_TRUE(Apply(api::TokenCreateRequest{.secret_hash = Hash('t', tokens_.size() - 1),
                                              .expires = token.expires,
                                              .uses = token.uses,
                                              .unix_seconds = now_})
                    .ok());
  }
  void Revoke() {
    for (Token& token : tokens_) token.revoked = true;
    EXPECT_TRUE(Apply(api::TokensRevokeRequest()).ok());
  }
  void Remove() {
    const std::vector<api::Member> members = store_->Members();
    const api::Member& member = members[Draw(members.size())];
    if (member.id == 1) return;
    EXPECT_TRUE(Apply(api::MemberRemoveRequest{.id = member.id}).ok());
  }
  void Publish() {
    const std::vector<api::Member> members = store_->Members();
    const api::Member& member = members[Draw(members.size())];
    EXPECT_TRUE(Apply(api::MemberPublishRequest{.id = member.id, .name = member.name, .incarnation = member.id}).ok());
  }
  void Join() {
    if (tokens_.empty()) return;
    const uint64_t token = tokens_.size() - 1 - Draw(std::min<uint64_t>(3, tokens_.size()));
    const uint64_t node = Draw(40);
    const api::MemberJoinRequest join{.id = ++last_id_,
                                      .name = "n" + std::to_string(last_id_),
                                      .peer_urls = {"https://" + std::to_string(last_id_)},
                                      .key = Hash('k', node),
                                      .secret_hash = Hash('t', token),
                                      .unix_seconds = now_};
    const std::vector<api::Member> members = store_->Members();
    const std::vector<api::Admission> admissions = store_->Admissions();
    const absl::Status allowed = CheckJoin({members, admissions, [](uint64_t) { return false; }}, join, mutants_);
    if (!allowed.ok()) {
      ++refused;
      expired += tokens_[token].expires <= now_ ? 1 : 0;
      copies += absl::IsAlreadyExists(allowed) ? 1 : 0;
      return;
    }
    Token& used = tokens_[token];
    if (used.revoked || used.expires <= now_) broken_ = "a node joined with a token that is not valid";
    if (used.uses == 0) broken_ = "a use of a token was spent twice";
    --used.uses;
    EXPECT_TRUE(Apply(join).ok());
    ++joined;
    std::set<std::string> keys;
    for (const api::Member& member : store_->Members()) {
      if (!member.key.empty() && !keys.insert(member.key).second) broken_ = "two members have the same key";
    }
  }

  std::mt19937_64 random_;
  const NodeMutants mutants_;
  std::unique_ptr<storage::StateMachine> store_ = *storage::StateMachine::Open(
      std::make_shared<storage::MemoryEngine>(std::make_shared<storage::MemoryDisk>()), {});
  int64_t now_ = 1'000;
  uint64_t last_id_ = 1;
  std::vector<Token> tokens_;
  std::string broken_;
};

TEST(JoinModel, NoTokenAdmitsMoreNodesThanItMayAndNoKeyJoinsTwice) {
  uint64_t joined = 0, refused = 0, expired = 0, copies = 0;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    JoinModel model(seed, {});
    ASSERT_EQ(model.Run(500), "") << "seed " << seed;
    joined += model.joined, refused += model.refused, expired += model.expired, copies += model.copies;
  }
  EXPECT_GT(joined, 100u);
  EXPECT_GT(refused, 100u);
  EXPECT_GT(expired, 100u);
  EXPECT_GT(copies, 10u);
}

TEST(JoinRules, ASuccessorNeedsHealingAndTheSilenceOfAllMembersWithItsKey) {
  const std::string key(32, 'k');
  const std::vector<api::Member> members = {{.id = 1, .name = "n", .incarnation = 1, .key = key},
                                            {.id = 2, .name = "n", .incarnation = 2, .key = key, .replaces = 1}};
  api::MemberJoinRequest join{.id = 3, .name = "n", .peer_urls = {"https://n:1"}, .key = key};
  const auto check = [&](uint64_t heard, bool healing) {
    return CheckJoin({members, {}, [heard](uint64_t id) { return id != heard; }, healing}, join, {}).code();
  };
  EXPECT_EQ(check(0, true), absl::StatusCode::kAborted);
  join.replaces = 2;
  EXPECT_EQ(check(0, true), absl::StatusCode::kOk);
  EXPECT_EQ(check(0, false), absl::StatusCode::kFailedPrecondition);
  for (const uint64_t heard : {1, 2}) EXPECT_EQ(check(heard, true), absl::StatusCode::kAlreadyExists);
  join.key = std::string(32, 'x');
  EXPECT_EQ(check(0, true), absl::StatusCode::kPermissionDenied);
}

TEST(JoinRules, OnlyTheLeadersChoiceMakesASpareAStandby) {
  const std::string key(32, 'k');
  const std::vector<api::Member> members;
  const std::vector<api::Admission> tokens;
  JoinFacts facts{
      .members = members, .admissions = tokens, .healing = true, .spares = {{.id = 2, .key = key, .name = "n"}}};
  const api::MemberJoinRequest join{.id = 3, .name = "n", .peer_urls = {"https://n:1"}, .key = key, .replaces = 2};
  EXPECT_EQ(CheckJoin(facts, join, {}).code(), absl::StatusCode::kAborted);
  facts.promoted = 3;
  EXPECT_EQ(CheckJoin(facts, join, {}).code(), absl::StatusCode::kOk);
}

TEST(JoinRules, TheAddressOfASilentMemberIsFree) {
  const std::string hash(32, 't');
  const api::MemberJoinRequest join{
      .id = 2, .name = "new", .peer_urls = {"https://a:1"}, .key = std::string(32, 'k'), .secret_hash = hash};
  const std::vector<api::Member> members = {{.id = 1, .name = "old", .peer_urls = join.peer_urls}};
  const std::vector<api::Admission> tokens = {{.hash = hash, .expires = 9, .uses = 1}};
  for (const bool gone : {false, true})
    EXPECT_EQ(CheckJoin({members, tokens, [gone](uint64_t) { return gone; }}, join, {}).ok(), gone);
}

TEST(JoinModel, FindsATokenThatIsSpentTwice) {
  EXPECT_EQ(JoinModel(1, {.spend_token_twice = true}).Run(5'000), "a use of a token was spent twice");
}

TEST(JoinModel, FindsACopiedMachine) {
  EXPECT_EQ(JoinModel(1, {.accept_copied_machine = true}).Run(5'000), "two members have the same key");
}

}  // namespace
}  // namespace regent::server
