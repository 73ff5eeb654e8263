#include "server/transport/peer/shared_addresses.h"

#include <gtest/gtest.h>

#include <string>

#include "server/transport/peer/peer_metrics.h"
#include "tests/server/transport/peer/keyed_fixture.h"

namespace regent::testing {
namespace {

class SharedAddressesTest : public ::testing::Test {
 protected:
  // The key of a peer is its number.
  bool Begin(uint64_t peer, const std::string& address = "a") {
    return addresses_.Begin(
        address, {peer}, [peer](const std::string& key) { return key == std::to_string(peer); }, now_);
  }
  // A whole attempt at a machine with the key of `owner`. False: the peer had to wait.
  bool Dial(uint64_t peer, uint64_t owner) {
    if (!Begin(peer)) return false;
    addresses_.OnKey("a", std::to_string(owner), peer == owner, now_);
    addresses_.End("a", {peer});
    return true;
  }

  server::SharedAddresses addresses_{std::chrono::seconds(1)};
  server::MonotonicTime now_ = server::MonotonicTime() + std::chrono::hours(1);
};

TEST_F(SharedAddressesTest, OnePeerAtATimeDialsAnUnknownMachine) {
  EXPECT_TRUE(Begin(1));
  EXPECT_TRUE(Begin(1));  // the second lane
  EXPECT_FALSE(Begin(2));
  EXPECT_TRUE(Begin(2, "b"));
  addresses_.End("a", {1});
  EXPECT_FALSE(Begin(2));
  addresses_.End("a", {1});
  EXPECT_TRUE(Begin(2));
}

TEST_F(SharedAddressesTest, TheOwnerOfTheKeyNeverWaits) {
  EXPECT_TRUE(Dial(1, 3));
  EXPECT_FALSE(Dial(2, 3));
  EXPECT_TRUE(Dial(3, 3));
  now_ += std::chrono::seconds(1);
  EXPECT_TRUE(Begin(2));
  EXPECT_TRUE(Dial(3, 3));
}

TEST_F(SharedAddressesTest, ThePausesGrowToALimitAndEndWithANewKey) {
  EXPECT_TRUE(Dial(1, 3));
  for (const int seconds : {1, 2, 4, 8, 16, 20, 20}) {
    now_ += std::chrono::seconds(seconds) - std::chrono::milliseconds(1);
    EXPECT_FALSE(Dial(2, 3)) << seconds;
    now_ += std::chrono::milliseconds(1);
    EXPECT_TRUE(Dial(2, 3)) << seconds;
  }
  EXPECT_TRUE(Dial(3, 4));
  EXPECT_TRUE(Dial(4, 4));
  now_ += std::chrono::seconds(1);
  EXPECT_TRUE(Dial(1, 4));
}

using InheritedAddressTest = KeyedTest;

TEST_F(InheritedAddressTest, DeadMembersDoNotUseUpTheSlotsOfTheNewMachine) {
  std::vector<api::Member> members = TwoMembers();
  for (uint64_t id = 3; id <= 15; ++id) members.push_back({.id = id, .key = KeyOf("dead" + std::to_string(id))});
  server::MemberKeys keys;
  keys.SetMembers(members);
  Member other(2, With("b", keys));
  Member heir(1, [&](server::TransportOptions& options) {
    With("a", keys)(options);
    options.silent_max = 64;
  });
  server::PeerUrls peers;
  for (const api::Member& member : members) peers[{member.id}] = {heir.url()};
  heir.Start();
  other.Start();
  other.transport().SetPeers(peers);
  ASSERT_TRUE(Await([&] { return other.Connected(heir); }));
  const server::PeerMetrics unknown = server::PeerMetrics::Of(heir.metrics(), heir.id(), raft::kNobody);
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  EXPECT_EQ(unknown.received_failures.value(), 0U);
}

}  // namespace
}  // namespace regent::testing
