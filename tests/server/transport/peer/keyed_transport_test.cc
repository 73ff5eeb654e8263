// The transport in a keyed cluster: each side compares the other's key with the member list.
#include <gmock/gmock.h>

#include <fstream>

#include "server/transport/peer/fetch_members.h"
#include "tests/server/transport/peer/keyed_fixture.h"

namespace regent::testing {
namespace {

using server::RefusalReason;

class KeyedTransportTest : public KeyedTest {
 protected:
  KeyedTransportTest() { keys_.SetMembers(TwoMembers()); }
  server::MemberKeys keys_;
};

TEST_F(KeyedTransportTest, MembersWithTheListedKeysConnect) {
  Member a(1, With("a", keys_)), b(2, With("b", keys_));
  a.Start();
  b.Start();
  a.transport().SetPeers({{b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
}

TEST_F(KeyedTransportTest, NothingIsSentToAProcessWithAnotherKey) {
  Impostor impostor(Tls("c"));
  Member b(2, With("b", keys_));
  b.Start();
  b.transport().SetPeers({{{1}, {{.secure = true, .address = impostor.address()}}}});
  EXPECT_TRUE(Await([&] { return impostor.is_done(); }));
  EXPECT_EQ(impostor.received_bytes(), 0u);
}

TEST_F(KeyedTransportTest, AProcessWithAMembersIdAndAnotherKeyIsRefused) {
  Member a(1, With("a", keys_)), other(2, With("c", keys_));
  a.Start();
  other.Start();
  EXPECT_FALSE(ConnectsSoon(other, a));
  ASSERT_TRUE(Await([&] { return other.refusals() > 0; }));
  EXPECT_EQ(other.last_refusal().reason, RefusalReason::kForgot);
}

TEST_F(KeyedTransportTest, AMembersCertificateInTheChainOfAnotherKeyDoesNotCount) {
  const server::TlsOptions member = Tls("b"), foreign = Tls("c");
  std::ofstream(foreign.certificate_file, std::ios::app) << std::ifstream(member.certificate_file).rdbuf();
  Member a(1, With("a", keys_)), other(2, With("c", keys_));
  a.Start();
  other.Start();
  EXPECT_FALSE(ConnectsSoon(other, a));
  ASSERT_TRUE(Await([&] { return other.refusals() > 0; }));
  EXPECT_EQ(other.last_refusal().reason, RefusalReason::kForgot);
}

TEST_F(KeyedTransportTest, AMemberWhoseKeyIsNotListedYetIsAccepted) {
  std::vector<api::Member> members = TwoMembers();
  members[1].key.clear();
  server::MemberKeys upgrading;
  upgrading.SetMembers(members);
  Member a(1, With("a", upgrading)), b(2, With("b", upgrading));
  a.Start();
  b.Start();
  a.transport().SetPeers({{b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
}

// The dialling side of an earlier version trusts any certificate, and presents its own.
TEST_F(KeyedTransportTest, MembersOfAnEarlierVersionConnectDuringAnUpgrade) {
  server::MemberKeys upgrading;
  upgrading.SetMembers({{.id = 1}, {.id = 2}});
  Member a(1, With("a", upgrading)), b(2, [this](server::TransportOptions&options) {
    options.tls = Tls("b");
    options.tls->hosts = server::AnyCertificate{};
    options.tls->callers = server::AnyCertificate{};
    options.listen[0].secure = true;
  });
  a.Start();
  b.Start();
  a.transport().SetPeers({{b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
}

TEST_F(KeyedTransportTest, OnlyOwnersOfListedKeysGetTheMemberList) {
  Member a(1, With("a", keys_));
  a.Start();
  const auto ask = [&](const std::string& name, const std::string& expected) {
    return server::FetchMembers({a.url()}, Tls(name), std::chrono::seconds(5), expected);
  };
  const auto known = ask("b", KeyOf("a"));
  ASSERT_TRUE(known.ok()) << known.status();
  EXPECT_EQ(known->members.size(), 1u);
  EXPECT_FALSE(ask("c", "").ok());
  EXPECT_FALSE(ask("b", KeyOf("c")).ok()) << "another member was expected at this address";
}

TEST_F(KeyedTransportTest, AMemberIsFoundAtTheNewAddressInItsHello) {
  Member a(1, With("a", keys_));
  server::PeerUrl at;
  Member b(2, [&](server::TransportOptions& options) {
    With("b", keys_)(options);
    options.advertise = [&at](const std::string&) { return std::vector<server::PeerUrl>{at}; };
  });
  at = b.url();
  at.address.bound = nullptr;
  a.Start();
  a.transport().SetPeers({{b.id(), {{.secure = true, .address = {.host = "127.0.0.1", .port = 1}}}}});
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b); }));
}

}  // namespace
}  // namespace regent::testing
