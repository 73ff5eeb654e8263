// The transport over real sockets: messages arrive, broken connections are detected and restored, and non-members are
// kept out.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "server/base/net/look_up.h"
#include "server/transport/peer/fetch_members.h"
#include "server/transport/peer/frame.h"
#include "tests/server/transport/peer/random_message.h"
#include "tests/server/transport/peer/transport_fixture.h"

namespace regent::testing {
namespace {

using server::Hello;
using server::OwnedFd;
using server::PeerUrls;
using server::Refusal;
using server::RefusalReason;
using ::testing::Contains;
using ::testing::ElementsAre;

// An address with a port on which nothing listens. Another process could take the port later.
server::PeerUrl FreeUrl() {
  server::SocketAddress address{.host = "127.0.0.1"};
  EXPECT_TRUE(server::OpenListenSocket(address).ok());
  return {.address = address};
}

void Introduce(Member& a, Member& b) {
  a.Start();
  b.Start();
  a.transport().SetPeers({{a.id(), {a.url()}}, {b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}, {b.id(), {b.url()}}});
  ASSERT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
}

TEST(TransportTest, MessagesArriveUnchangedAndInOrderInBothDirections) {
  Member a(1), b(2);
  Introduce(a, b);
  RandomMessages messages(1);
  std::vector<raft::Message> to_b, to_a;
  for (int turn = 0; turn < 200; ++turn) {
    std::vector<raft::Message> some;
    for (int i = 0; i < 5; ++i) some.push_back(messages.Next(a.id(), b.id()));
    to_b.insert(to_b.end(), some.begin(), some.end());
    a.transport().Send(some);
    to_a.push_back(messages.Next(b.id(), a.id()));
    b.transport().Send({to_a.back()});
  }
  ASSERT_TRUE(Await([&] { return a.heard().size() == to_a.size() && b.heard().size() == to_b.size(); }));
  EXPECT_EQ(b.heard(), to_b);
  EXPECT_EQ(a.heard(), to_a);
}

TEST(TransportTest, NotesAndMessagesArriveInTheOrderSent) {
  Member a(1), b(2);
  Introduce(a, b);
  const server::PeerNote writes = server::ForwardedWrites{.commands = {"one", "", std::string(3 << 20, 'x')}};
  const server::PeerNote question = server::LeaseQuestion{.number = 7, .lease = {-5}};
  EXPECT_TRUE(a.transport().Tell(b.id(), writes));
  a.Say(b.id(), 1);
  EXPECT_TRUE(a.transport().Tell(b.id(), question));
  ASSERT_TRUE(Await([&] { return b.notes().size() == 2; }));
  EXPECT_EQ(b.heard().size(), 1u);
  EXPECT_THAT(b.notes(), ElementsAre(std::pair(a.id(), writes), std::pair(a.id(), question)));
  EXPECT_FALSE(a.transport().Tell({77}, question));
}

TEST(TransportTest, AnEntryLargerThanAnySocketsBufferArrives) {
  Member a(1), b(2);
  Introduce(a, b);
  raft::AppendRequest append{.prev_index = {5}, .prev_term = {1}, .commit = {5}};
  append.entries.push_back({.index = {6}, .term = {1}, .data = std::string(40 << 20, 'x')});
  const raft::Message message{.from = a.id(), .to = b.id(), .term = {1}, .body = append};
  a.transport().Send({message});
  a.Say(b.id(), 7);
  ASSERT_TRUE(Await([&] { return b.heard().size() == 2; }));
  EXPECT_EQ(b.heard()[0], message);
}

TEST(TransportTest, TheOthersNoticeWhenAMemberStops) {
  Member a(1), b(2);
  Introduce(a, b);
  EXPECT_THAT(a.gone(), ElementsAre());
  b.Stop();
  ASSERT_TRUE(Await([&] { return !a.gone().empty(); }));
  EXPECT_THAT(a.gone(), ElementsAre(b.id()));
  ASSERT_TRUE(Await([&] { return !a.transport().ConnectedSince(b.id()).has_value(); }));
}

TEST(TransportTest, ARestartedMemberIsReconnected) {
  Member a(1);
  auto b = std::make_unique<Member>(2);
  Introduce(a, *b);
  const server::PeerUrl place = b->url();
  b->Stop();
  ASSERT_TRUE(Await([&] { return !a.transport().ConnectedSince({2}).has_value(); }));
  b = std::make_unique<Member>(2, [&](server::TransportOptions& options) { options.listen = {place}; });
  b->Start();
  b->transport().SetPeers({{a.id(), {a.url()}}});
  ASSERT_TRUE(Await([&] { return a.Connected(*b) && b->Connected(a); }));
  a.Say(b->id(), 1);
  b->Say(a.id(), 2);
  ASSERT_TRUE(Await([&] { return a.heard().size() == 1 && b->heard().size() == 1; }));
}

TEST(TransportTest, AllUrlsAreTriedUntilOneAnswers) {
  Member a(1), b(2);
  a.Start();
  b.Start();
  server::PeerUrl dead = b.url();
  {
    server::SocketAddress address{.host = "127.0.0.1"};
    ASSERT_TRUE(OpenListenSocket(address).ok());  // bound and closed again, so nothing listens
    dead.address.port = address.port;
  }
  a.transport().SetPeers({{b.id(), {dead, b.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b); }));
}

TEST(TransportTest, ConnectionsToRemovedPeersAreClosed) {
  Member a(1), b(2);
  Introduce(a, b);
  a.transport().SetPeers({});
  ASSERT_TRUE(Await([&] { return !b.gone().empty(); }));
  EXPECT_FALSE(a.Connected(b));
  a.Say(b.id(), 1);  // dropped, because `b` is not a peer of `a`
}

TEST(TransportTest, AMemberOfAnotherClusterIsRefused) {
  Member a(1), b(2, [](server::TransportOptions&options) { options.cluster_id = 0xc2; });
  a.Start();
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  b.Say(a.id(), 1);
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(b.Connected(a));
  EXPECT_TRUE(a.heard().empty());
}

TEST(TransportTest, AnAddressThatBelongsToAnotherMemberIsDetected) {
  Member a(1), b(2);
  a.Start();
  b.Start();
  b.transport().SetPeers({{{77}, {a.url()}}});
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(b.transport().ConnectedSince({77}).has_value());
}

// Otherwise, lost members could go on together, because they never learn that the cluster continued without them.
TEST(TransportTest, ALostMemberIsToldSoEvenIfItLooksForAnotherMember) {
  Member a(1), lost(2);
  server::TransportEvents events = a.Events();
  events.judge = [](const Hello& hello, server::KeyMatch) {
    const server::PeerStanding standing{.continued_without = raft::LogEnd{},
                                        .format = absl::FailedPreconditionError("too old")};
    return server::EvaluateHello({.cluster_id = hello.cluster_id, .id = {1}}, {.standing = standing}, hello);
  };
  a.transport().Start(std::move(events));
  lost.Start();
  lost.transport().SetPeers({{{9}, {a.url()}}});
  ASSERT_TRUE(Await([&] { return lost.refusals() > 0; }));
  EXPECT_EQ(lost.last_refusal().reason, server::RefusalReason::kRecovered);
}

TEST(TransportTest, TheOwnerMayRefuseAHello) {
  Member a(1), b(2);
  a.Start([](const Hello& hello) -> std::optional<Refusal> {
    if (hello.from != raft::NodeId{2}) return std::nullopt;
    return Refusal{RefusalReason::kRemoved, "the member was removed"};
  });
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(b.Connected(a));
}

// The cluster's command format rises while both are connected.
TEST(TransportTest, AMemberThatCannotReadTheCommandFormatIsDisconnectedInBothDirections) {
  std::atomic<uint8_t> format = 1;
  Member a(1, [](server::TransportOptions& options) { options.command_format = 2; });
  Member b(2, [](server::TransportOptions& options) { options.command_format = 1; });
  a.Start(nullptr, [&](raft::NodeId, uint8_t readable) {
    return readable >= format ? absl::OkStatus() : absl::FailedPreconditionError("too old");
  });
  b.Start();
  const auto connect = [&] {
    a.transport().SetPeers({{b.id(), {b.url()}}});
    b.transport().SetPeers({{a.id(), {a.url()}}});
  };
  connect();
  ASSERT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
  EXPECT_EQ(a.transport().CommandFormatOf(b.id()), 1);
  EXPECT_EQ(b.transport().CommandFormatOf(a.id()), 2);
  format = 2;
  connect();
  EXPECT_TRUE(Await([&] { return b.refusals() > 0 && !a.Connected(b) && !b.Connected(a); }));
  EXPECT_EQ(a.transport().CommandFormatOf(b.id()), std::nullopt);
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_FALSE(a.Connected(b) || b.Connected(a));
}

TEST(TransportTest, AJoiningProcessCanFetchTheMemberList) {
  Member a(1);
  a.Start();
  server::PeerUrl dead = a.url();
  dead.address.port = 1;
  const auto told = server::FetchMembers({dead, a.url()}, std::nullopt, std::chrono::seconds(30));
  ASSERT_TRUE(told.ok()) << told.status();
  EXPECT_EQ(told->cluster_id, 0xc1u);
  EXPECT_THAT(told->members,
              ElementsAre(api::Member{.id = 7, .name = "seven", .peer_urls = {"http://a:1"}, .is_learner = true}));
  const auto nobody = server::FetchMembers({dead}, std::nullopt, std::chrono::seconds(30));
  EXPECT_THAT(std::string(nobody.status().message()), ::testing::HasSubstr("connection refused"));
}

TEST(TransportTest, ALookupReturnsAddressesOrAnError) {
  const auto found = server::LookUp("localhost");
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_THAT(*found, ::testing::AnyOf(Contains("127.0.0.1"), Contains("::1")));
  EXPECT_FALSE(server::LookUp("no-such-host.invalid").ok());
}

// ---- unknown peers -------------------------------------------------------------------------------------------------

OwnedFd DialRaw(const server::PeerUrl& url) {
  absl::StatusOr<OwnedFd> fd = server::BeginConnect(url.address);
  if (!fd.ok()) {
    ADD_FAILURE() << fd.status();
    return OwnedFd();
  }
  pollfd ready{.fd = fd->get(), .events = POLLOUT};
  EXPECT_EQ(poll(&ready, 1, 30'000), 1);
  EXPECT_EQ(server::ConnectError(fd->get()), 0);
  return *std::move(fd);
}

// Whether the peer closes the connection in time.
bool EndsWithin(const OwnedFd& fd, int milliseconds) {
  std::array<char, 4096> bytes;
  pollfd ready{.fd = fd.get(), .events = POLLIN};
  while (poll(&ready, 1, milliseconds) == 1) {
    if (recv(fd.get(), bytes.data(), bytes.size(), 0) <= 0) return true;
  }
  return false;
}

void SendAll(const OwnedFd& fd, std::string_view bytes) {
  EXPECT_EQ(send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL), static_cast<ssize_t>(bytes.size()));
}

TEST(TransportTest, InvalidConnectionsAreClosedAndMembersStayConnected) {
  Member a(1), b(2);
  Introduce(a, b);
  const std::array<std::string, 4> words = {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", std::string(5000, '\xff'),
                                            server::EncodeWelcome({}),  // well-formed, but not a hello
                                            std::string("\x05\0\0\0\0\0\0\0hello", 13)};
  for (const std::string& word : words) {
    const OwnedFd stranger = DialRaw(a.url());
    SendAll(stranger, word);
    EXPECT_TRUE(EndsWithin(stranger, 30'000)) << word.substr(0, 10);
  }
  b.Say(a.id(), 1);
  EXPECT_TRUE(Await([&] { return a.heard().size() == 1; }));
}

// This happens to a member that restarts after all members it knew have been replaced.
TEST(TransportTest, AnUnknownPeerIsAnsweredAtItsOwnUrlsWhileItIsConnected) {
  Member a(1);
  a.Start();
  const server::PeerUrl at = FreeUrl();
  Member b(2, [&](server::TransportOptions& options) {
    options.listen = {at};
    options.advertise = [at](const std::string&) { return std::vector<server::PeerUrl>{at}; };
  });
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  ASSERT_TRUE(Await([&] { return a.Connected(b); }));
  a.Say(b.id(), 7);
  EXPECT_TRUE(Await([&] { return b.heard().size() == 1; }));
  b.transport().SetPeers({});
  EXPECT_TRUE(Await([&] { return !a.Connected(b); }));
}

TEST(TransportTest, TheNumberOfUnknownPeersThatAreAnsweredIsLimited) {
  Member a(1, [](server::TransportOptions& options) { options.strangers_max = 1; });
  a.Start();
  std::vector<std::unique_ptr<Member>> strangers;
  for (uint64_t id = 2; id < 4; ++id) {
    const server::PeerUrl at = FreeUrl();
    strangers.push_back(std::make_unique<Member>(id, [&](server::TransportOptions& options) {
      options.listen = {at};
      options.advertise = [at](const std::string&) { return std::vector<server::PeerUrl>{at}; };
    }));
    strangers.back()->Start();
    strangers.back()->transport().SetPeers({{a.id(), {a.url()}}});
    ASSERT_TRUE(Await([&] { return strangers.back()->Connected(a); }));
    ASSERT_TRUE(Await([&] { return a.Connected(*strangers[0]); }));
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  EXPECT_FALSE(a.Connected(*strangers[1]));
}

TEST(TransportTest, ARemovedMemberIsDisconnectedAndToldWhenItReconnects) {
  std::atomic<bool> removed = false;
  Member a(1), b(2);
  a.Start([&](const server::Hello&) -> std::optional<server::Refusal> {
    if (!removed) return std::nullopt;
    return server::Refusal{server::RefusalReason::kRemoved, "removed"};
  });
  b.Start();
  a.transport().SetPeers({{b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}});
  ASSERT_TRUE(Await([&] { return b.Connected(a); }));
  removed = true;
  a.transport().SetPeers({});
  EXPECT_TRUE(Await([&] { return b.refusals() > 0; }));
  EXPECT_TRUE(a.gone().empty());
}

TEST(TransportTest, ASilentConnectionIsClosedAtItsDeadline) {
  Member a(1, [](server::TransportOptions& options) { options.hello_timeout = std::chrono::milliseconds(100); });
  a.Start();
  const OwnedFd stranger = DialRaw(a.url());
  EXPECT_TRUE(EndsWithin(stranger, 30'000));
}

TEST(TransportTest, AMemberThatSendsInvalidDataIsDisconnectedButNotReportedAsGone) {
  Member a(1);
  a.Start();
  const OwnedFd member = DialRaw(a.url());
  SendAll(member, server::EncodeHello({.cluster_id = 0xc1, .from = {9}, .to = {1}}));
  std::string frame = server::BeginFrame(server::FrameKind::kRaftMessage);
  frame += "\x63 no message";
  server::EndFrame(frame);
  SendAll(member, frame);
  EXPECT_TRUE(EndsWithin(member, 30'000));
  EXPECT_TRUE(a.gone().empty());
}

// Another loopback address stands for another machine.
OwnedFd DialFrom(const char* from, const server::PeerUrl& url) {
  OwnedFd fd(socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in address{.sin_family = AF_INET, .sin_port = 0, .sin_addr = {inet_addr(from)}, .sin_zero = {}};
  EXPECT_EQ(bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  address.sin_addr.s_addr = inet_addr(url.address.host.c_str());
  address.sin_port = htons(url.address.port);
  EXPECT_EQ(connect(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  return fd;
}

TEST(TransportTest, SilentConnectionsDoNotKeepAMemberFromReconnecting) {
  Member a(1), b(2);
  a.Start();
  std::vector<OwnedFd> silent;
  for (int i = 0; i < 200; ++i) silent.push_back(DialFrom("127.0.0.9", a.url()));
  b.Start();
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return b.Connected(a); }));
  EXPECT_TRUE(EndsWithin(silent.front(), 30'000)) << "the newest connection closes the oldest one";
  EXPECT_FALSE(EndsWithin(silent.back(), 0));
  EXPECT_GT(a.metrics().network_peer_received_failures_total.With({"0"}).value(), 0u);
}

// A member with a slow network may not have sent its hello yet when another host opens many connections.
TEST(TransportTest, SlotsAreReservedForTheMembersAddresses) {
  Member a(1);
  a.Start();
  const server::PeerUrl at_member{.address = {.host = "127.0.0.8", .port = 1}};
  a.transport().SetPeers({{{2}, {at_member}}});
  ASSERT_TRUE(Await([&] { return a.metrics().network_known_peers.With({"1", "2"}).value() == 1; }));
  const OwnedFd member = DialFrom("127.0.0.8", a.url());
  const OwnedFd other = DialFrom("127.0.0.9", a.url());
  std::vector<OwnedFd> silent;
  for (int i = 0; i < 200; ++i) silent.push_back(DialFrom("127.0.0.9", a.url()));
  EXPECT_TRUE(EndsWithin(other, 30'000));
  SendAll(member, server::EncodeHello({.cluster_id = 0xc1, .from = {2}, .to = {1}}));
  std::array<char, 100> welcome;
  EXPECT_GT(recv(member.get(), welcome.data(), welcome.size(), 0), 0);
}

TEST(TransportTest, ConnectionsOfUnknownPeersAreClosedBeforeThoseOfMembers) {
  Member a(1, [](server::TransportOptions& options) { options.incoming_max = 4; });
  a.Start();
  std::vector<OwnedFd> strangers;
  for (uint64_t id = 10; id < 18; ++id) {
    strangers.push_back(DialRaw(a.url()));
    SendAll(strangers.back(), server::EncodeHello({.cluster_id = 0xc1, .from = {id}, .to = {1}}));
  }
  Member b(2);
  b.Start();
  a.transport().SetPeers({{b.id(), {b.url()}}});
  b.transport().SetPeers({{a.id(), {a.url()}}});
  EXPECT_TRUE(Await([&] { return a.Connected(b) && b.Connected(a); }));
}

// The peer's hello is accepted, but it never reads.
TEST(TransportTest, TheQueueOfAPeerThatDoesNotReadIsLimited) {
  Member a(1, [](server::TransportOptions& options) { options.queue_bytes_max = 1 << 20; });
  a.Start();
  server::SocketAddress address{.host = "127.0.0.1"};
  const auto listening = server::OpenListenSocket(address);
  ASSERT_TRUE(listening.ok());
  a.transport().SetPeers({{{2}, {{.address = address}}}});
  pollfd ready{.fd = listening->get(), .events = POLLIN};
  ASSERT_EQ(poll(&ready, 1, 30'000), 1);
  const OwnedFd peer(accept(listening->get(), nullptr, nullptr));
  SendAll(peer, server::EncodeWelcome({}));
  ASSERT_TRUE(Await([&] { return a.transport().ConnectedSince({2}).has_value(); }));
  server::Counter& dropped = a.metrics().network_peer_sent_failures_total.With({"2"});
  const uint64_t before = dropped.value();
  raft::AppendRequest append{.prev_index = {5}, .prev_term = {1}, .commit = {5}};
  append.entries.push_back({.index = {6}, .term = {1}, .data = std::string(1 << 20, 'x')});
  for (int i = 0; i < 100; ++i) {
    a.transport().Send({{.from = {1}, .to = {2}, .term = {1}, .body = append}});
  }
  EXPECT_GT(dropped.value(), before + 50);
  EXPECT_TRUE(a.transport().ConnectedSince({2}).has_value());
}

}  // namespace
}  // namespace regent::testing
