// Joining with a token, with a real member port on the cluster's side and a fake decision behind it.
#include "server/transport/peer/join_cluster.h"

#include <gmock/gmock.h>

#include "server/base/runtime/clock.h"
#include "server/transport/peer/blocking_connection.h"
#include "server/transport/peer/join_requests.h"
#include "tests/server/transport/peer/keyed_fixture.h"

namespace regent::testing {
namespace {

using server::JoinAnswer;
using server::JoinRequest;
using ::testing::HasSubstr;

const std::string kSecret = "0123456789abcdef";

class JoinClusterTest : public KeyedTest {
 protected:
  JoinClusterTest() { keys_.SetMembers(TwoMembers()); }
  ~JoinClusterTest() override {
    if (member_ != nullptr) member_->Stop();  // no request comes any more
    for (std::thread& answer : answers_) answer.join();
  }

  // Member 1 of a cluster. It passes requests to `decide`, and answers on another thread, as a node does.
  void StartMember(server::PeerMutants mutants = {}) {
    member_ = std::make_unique<Member>(1, [&](server::TransportOptions& options) {
      With("a", keys_)(options);
      options.mutants = mutants;
    });
    server::TransportEvents events = member_->Events();
    events.on_join = [this](JoinRequest request, server::JoinDone done) {
      {
        const MutexLock lock(mutex_);
        requests_.push_back(request);
      }
      answers_.emplace_back(
          [this, request = std::move(request), done = std::move(done)]() mutable { done(decide_(request)); });
    };
    member_->transport().Start(std::move(events));
  }
  server::JoinTarget Target() {
    return {.host = "127.0.0.1",
            .port = member_->url().address.port,
            .token = {.issuer_key = KeyOf("a"), .secret = kSecret}};
  }
  absl::StatusOr<JoinAnswer> Join(const std::string& name = "new") {
    return server::JoinCluster(Target(), Tls(name), request_, std::chrono::seconds(10));
  }
  // Sends a member's public key, which is no secret, in place of the token's secret.
  bool ConsidersKeyAsToken() {
    JoinRequest request = request_;
    request.secret = KeyOf("b");
    const server::MonotonicTime end = server::SteadyNow() + std::chrono::seconds(10);
    auto connection = server::BlockingConnection::Open(member_->url(), Tls("new"), end);
    EXPECT_TRUE(connection.ok());
    EXPECT_TRUE(
        connection->Send(server::EncodeHello({.lane = server::Lane::kJoin}) + *server::EncodeJoin(request)).ok());
    EXPECT_TRUE(connection->Receive(end).ok());
    return !requests().empty();
  }
  std::vector<JoinRequest> requests() {
    const MutexLock lock(mutex_);
    return requests_;
  }

  const JoinRequest request_{.name = "n3", .zone = "east", .peer_urls = {"https://10.0.0.3:2380"}};
  server::MemberKeys keys_;
  std::function<absl::StatusOr<JoinAnswer>(const JoinRequest&)> decide_ = [this](const JoinRequest& request) {
    JoinAnswer answer{.cluster_id = 0xc1, .member_id = 3, .members = TwoMembers()};
    answer.members.push_back({.id = 3, .name = request.name, .is_learner = true, .key = request.key});
    return answer;
  };
  std::unique_ptr<Member> member_;

 private:
  std::vector<std::thread> answers_;  // grows on the member's thread
  server::Mutex mutex_;
  std::vector<JoinRequest> requests_ ABSL_GUARDED_BY(mutex_);
};

TEST_F(JoinClusterTest, ANewcomerGetsItsIdAndTheMembersWithTheirKeys) {
  StartMember();
  const auto answer = Join();
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->cluster_id, 0xc1u);
  EXPECT_EQ(answer->member_id, 3u);
  ASSERT_EQ(answer->members.size(), 3u);
  EXPECT_EQ(answer->members[1].key, KeyOf("b"));
  ASSERT_EQ(requests().size(), 1u);
  EXPECT_EQ(requests()[0].secret, kSecret);
  EXPECT_EQ(requests()[0].key, KeyOf("new"));
  EXPECT_EQ(requests()[0].zone, "east");
  EXPECT_EQ(requests()[0].peer_urls, request_.peer_urls);
}

TEST_F(JoinClusterTest, AReferralShowsOnlyTheKeyAndTheAddressOfAMember) {
  const api::Member member{.id = 7, .name = "n7", .peer_urls = {"https://10.0.0.7:2380"}, .key = KeyOf("b")};
  decide_ = [&](const JoinRequest&) { return server::WithReferral(absl::UnavailableError("a spare"), member); };
  StartMember();
  const absl::Status refusal = Join().status();
  EXPECT_TRUE(absl::IsUnavailable(refusal)) << refusal;
  EXPECT_EQ(server::ReferralOf(refusal), (api::Member{.peer_urls = member.peer_urls, .key = member.key}));
}

TEST_F(JoinClusterTest, NothingIsSentIfTheAddressLeadsToAnotherKey) {
  Impostor impostor(Tls("c"));
  const server::JoinTarget target{
      .host = "127.0.0.1", .port = impostor.address().port, .token = {.issuer_key = KeyOf("a"), .secret = kSecret}};
  const auto answer = server::JoinCluster(target, Tls("new"), request_, std::chrono::seconds(10));
  EXPECT_TRUE(absl::IsUnauthenticated(answer.status())) << answer.status();
  EXPECT_THAT(std::string(answer.status().message()), HasSubstr("did not issue this token"));
  EXPECT_TRUE(Await([&] { return impostor.is_done(); }));
  EXPECT_EQ(impostor.received_bytes(), 0u);
}

TEST_F(JoinClusterTest, ARefusalHasItsReason) {
  StartMember();
  decide_ = [](const JoinRequest&) { return absl::PermissionDeniedError("the token expired 5 minutes ago"); };
  const auto expired = Join();
  EXPECT_TRUE(absl::IsFailedPrecondition(expired.status()));
  EXPECT_THAT(std::string(expired.status().message()), HasSubstr("the token expired 5 minutes ago"));
  decide_ = [](const JoinRequest&) { return absl::UnavailableError("no leader"); };
  EXPECT_TRUE(absl::IsUnavailable(Join().status())) << "the newcomer may try again";
}

TEST_F(JoinClusterTest, AnAddressWithoutAMemberIsNamed) {
  StartMember();
  server::JoinTarget target = Target();
  member_->Stop();
  const auto answer = server::JoinCluster(target, Tls("new"), request_, std::chrono::seconds(10));
  EXPECT_TRUE(absl::IsUnavailable(answer.status()));
  EXPECT_THAT(std::string(answer.status().message()),
              HasSubstr("cannot reach the cluster at 127.0.0.1:" + std::to_string(target.port)));
}

TEST_F(JoinClusterTest, ACopyOfAMembersMachineNeedsAnotherKey) {
  StartMember();
  EXPECT_TRUE(absl::IsAlreadyExists(Join("b").status()));
  EXPECT_TRUE(requests().empty());
  ASSERT_TRUE(server::RemoveSelfCertificate(Folder("b")).ok());
  EXPECT_TRUE(Join("b").ok()) << "with a new key";
}

TEST_F(JoinClusterTest, ARequestThatWasCutOffCanBeRepeated) {
  StartMember();
  {
    auto cut =
        server::BlockingConnection::Open(member_->url(), Tls("new"), server::SteadyNow() + std::chrono::seconds(10));
    ASSERT_TRUE(cut.ok());
    JoinRequest request = request_;
    request.secret = kSecret;
    ASSERT_TRUE(cut->Send(server::EncodeHello({.lane = server::Lane::kJoin}) + *server::EncodeJoin(request)).ok());
  }
  ASSERT_TRUE(Await([&] { return requests().size() == 1; }));
  EXPECT_TRUE(Join().ok());
  EXPECT_EQ(requests()[0].key, requests()[1].key);
}

TEST_F(JoinClusterTest, APublicKeyIsNoToken) {
  StartMember();
  EXPECT_FALSE(ConsidersKeyAsToken());
}

TEST_F(JoinClusterTest, TheTestFindsAClusterThatAcceptsAPublicKeyAsAToken) {
  StartMember({.public_key_as_token = true});
  EXPECT_TRUE(ConsidersKeyAsToken());
}

TEST_F(JoinClusterTest, OneAddressHasFewConnectionsWithoutAHello) {
  StartMember();
  const auto dial = [&] {
    return *server::BlockingConnection::Open(member_->url(), Tls("new"),
                                             server::SteadyNow() + std::chrono::seconds(10));
  };
  server::BlockingConnection oldest = dial();
  std::vector<server::BlockingConnection> others;
  for (int i = 0; i < 8; ++i) others.push_back(dial());
  const auto closed = oldest.Receive(server::SteadyNow() + std::chrono::seconds(30));
  EXPECT_THAT(std::string(closed.status().message()), HasSubstr("closed the connection"));
}

}  // namespace
}  // namespace regent::testing
