// Clients with TLS: the listener, the handshakes and the HTTP/2 engine together, over real sockets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "server/transport/front/listener.h"
#include "server/transport/grpc/h2_engine.h"
#include "tests/server/transport/front/tls_tunnel.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"
#include "tests/server/transport/grpc/rpc_test_service.h"
#include "tests/support/certificates.h"

namespace regent::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using Security = ListenAddress::Security;
using Serves = ListenAddress::Serves;

constexpr char kGetVersion[] = "GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";

class TlsListenerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    signal(SIGPIPE, SIG_IGN);  // as main() does
    files_.MakeAuthority("ca");
    files_.Make("server", "ca", "server", "IP:127.0.0.1");
    options_.tls = TlsOptions{.certificate_file = files_.Path("server", "crt"),
                              .key_file = files_.Path("server", "key"),
                              .hosts = AnyCertificate{},
                              .callers = AnyCertificate{}};
  }
  void TearDown() override {
    if (listener_ != nullptr) listener_->Stop();
    if (engine_ != nullptr) engine_->Shutdown(std::chrono::nanoseconds(0));
  }

  void Start(Security security = Security::kTls, Serves serves = Serves::kRpcAndHttp) {
    std::vector<api::Method> methods = service_.Methods();
    methods.push_back({"/test.Echo/Name", api::Method::Kind::kUnary,
                       [](std::shared_ptr<api::Call> call, std::string_view) {
                         call->Send({Shared(std::string(call->certificate_name()))});
                         call->Finish(absl::OkStatus());
                       },
                       nullptr});
    engine_ = StartH2Engine({.methods = methods}, metrics_);
    options_.addresses = {{{.host = "127.0.0.1"}, serves, security}};
    auto listener = Listener::Open(
        options_, endpoints_, metrics_, [this](int fd) { engine_->AddConnection(fd); },
        [this](ClientConnection client) { engine_->AddSecureConnection(std::move(client)); });
    ASSERT_TRUE(listener.ok()) << listener.status();
    listener_ = *std::move(listener);
    listener_->Start();
  }

  // Requires certificates from "ca".
  TrustedCallers& VerifyClients() {
    options_.tls->callers = TrustedCallers{.authorities_file = files_.Path("ca", "crt"), .skip_address_check = true};
    return std::get<TrustedCallers>(options_.tls->callers);
  }
  TlsTunnel::Options With(const std::string& certificate, std::vector<std::string> protocols = {}) const {
    return {.protocols = std::move(protocols),
            .certificate_file = files_.Path(certificate, "crt"),
            .key_file = files_.Path(certificate, "key")};
  }

  OwnedFd Dial() {
    SocketAddress address = listener_->addresses()[0];
    absl::StatusOr<OwnedFd> fd = BeginConnect(address);
    CHECK(fd.ok()) << fd.status();
    pollfd waiting{fd->get(), POLLOUT, 0};
    poll(&waiting, 1, 10'000);
    return *std::move(fd);
  }
  std::unique_ptr<TlsTunnel> Connect(const TlsTunnel::Options& options = {}) {
    return std::make_unique<TlsTunnel>(Dial(), options);
  }
  // The response to a request over HTTP/1.1; empty if the server refuses the client.
  static std::string Ask(OwnedFd fd, std::string_view request = kGetVersion) {
    RawPeer peer(std::move(fd));
    peer.Send(request, true);
    EXPECT_TRUE(peer.AwaitClose(std::chrono::seconds(20)));
    return peer.received();
  }
  std::string Ask(const TlsTunnel::Options& options) {
    const std::unique_ptr<TlsTunnel> tunnel = Connect(options);
    return tunnel->connected() ? Ask(tunnel->TakeSocket()) : "";
  }
  // The response to a request that is not a gRPC call, over HTTP/2.
  static H2TestClient::Stream Get(H2TestClient& client, const std::string& method, const std::string& path,
                                  std::string_view body = "") {
    const int32_t id =
        client.Open({{":method", method}, {":scheme", "https"}, {":path", path}, {":authority", "test"}});
    client.stream(id).out = body;
    client.HalfClose(id);
    EXPECT_TRUE(client.AwaitClosed(id));
    return client.stream(id);
  }

  uint64_t Refused(std::string_view reason) { return metrics_.client_refused_total.With({reason}).value(); }

  const testing::Certificates files_{"tls_listener"};
  HttpEndpoints::Options endpoint_options_{.versions = [] {
    return HttpEndpoints::Versions{"3.7.5", "3.7.0", "3.7.0", "0.1.0"};
  }};
  FakeBackend backend_;
  Metrics metrics_;
  TestService service_;
  HttpEndpoints endpoints_{endpoint_options_, backend_, metrics_};
  Listener::Options options_;
  std::unique_ptr<RpcEngine> engine_;
  std::unique_ptr<Listener> listener_;
};

TEST_F(TlsListenerTest, TheProtocolIsChosenAsByGosServers) {
  Start();
  EXPECT_EQ(Connect({.protocols = {"h2"}})->protocol(), "h2");
  EXPECT_EQ(Connect({.protocols = {"http/1.1", "h2"}})->protocol(), "h2");
  EXPECT_FALSE(Connect({.protocols = {"spdy/3"}})->connected());
  for (const std::vector<std::string>& protocols : {std::vector<std::string>{}, {"http/1.1"}, {"x", "http/1.1"}}) {
    const std::unique_ptr<TlsTunnel> tunnel = Connect({.protocols = protocols});
    EXPECT_EQ(tunnel->protocol(), "");
    EXPECT_THAT(Ask(tunnel->TakeSocket()), HasSubstr("\"etcdserver\":\"3.7.5\""));
  }
}

TEST_F(TlsListenerTest, CallsAndLargeAnswersArriveWhole) {
  Start();
  const std::unique_ptr<TlsTunnel> tunnel = Connect({.protocols = {"h2"}});
  H2TestClient client(tunnel->TakeSocket(), 32 << 20);
  const int32_t small = client.Call("/test.Echo/Unary", "hello");
  const int32_t big = client.Call("/test.Echo/Big", "20000000");
  const int32_t upload = client.Call("/test.Echo/Unary", std::string(1'500'000, 'u'));
  // The server's socket is full for a while, so that records are sent in parts.
  client.StopReading();
  for (int i = 0; i < 5; ++i) client.Pump(std::chrono::milliseconds(20));
  client.StartReading();
  ASSERT_TRUE(client.AwaitClosed(small) && client.AwaitClosed(big) && client.AwaitClosed(upload));
  EXPECT_EQ(client.stream(small).in, GrpcMessage("hello"));
  EXPECT_EQ(client.stream(upload).in.size(), 1'500'000 + kMessagePrefixBytes);
  std::string expected;
  for (const api::SharedBytes& piece : TestService::Pieces(20'000'000)) expected += *piece;
  EXPECT_TRUE(client.stream(big).in == GrpcMessage(expected));
}

TEST_F(TlsListenerTest, RequestsThatAreNotCallsGoToTheHttpEndpoints) {
  options_.http_body_bytes_max = 100'000;
  Start();
  const std::unique_ptr<TlsTunnel> tunnel = Connect({.protocols = {"h2"}});
  H2TestClient client(tunnel->TakeSocket());
  const H2TestClient::Stream version = Get(client, "GET", "/version");
  EXPECT_EQ(version.Last(":status"), "200");
  EXPECT_EQ(version.Last("content-type"), "application/json");
  EXPECT_THAT(version.in, StartsWith("{\"etcdserver\":\"3.7.5\""));
  const H2TestClient::Stream head = Get(client, "HEAD", "/metrics");
  EXPECT_EQ(head.in, "");
  EXPECT_GT(std::stoul("0" + head.Last("content-length")), 0u);
  EXPECT_THAT(Get(client, "GET", "/metrics?x=1").in, HasSubstr("\nregent_client_refused_total"));
  EXPECT_EQ(Get(client, "POST", "/version", std::string(90'000, 'b')).Last(":status"), "405");
  EXPECT_EQ(Get(client, "POST", "/version", std::string(200'000, 'b')).Last(":status"), "413");
  EXPECT_EQ(Get(client, "GET", "no-slash").Last(":status"), "400");
  EXPECT_EQ(Get(client, "GET", "/nowhere").Last(":status"), "404");
  const int32_t call = client.Call("/test.Echo/Unary", "x");
  ASSERT_TRUE(client.AwaitClosed(call));
  EXPECT_EQ(client.stream(call).status(), "0") << "the connection still serves calls";
}

TEST_F(TlsListenerTest, AnAddressForHttpServesNoCalls) {
  Start(Security::kTls, Serves::kHttpOnly);
  const std::unique_ptr<TlsTunnel> tunnel = Connect({.protocols = {"h2"}});
  H2TestClient client(tunnel->TakeSocket());
  EXPECT_EQ(Get(client, "GET", "/version").Last(":status"), "200");
  const int32_t call = client.Call("/test.Echo/Unary", "x");
  ASSERT_TRUE(client.AwaitClosed(call));
  EXPECT_EQ(client.stream(call).Last(":status"), "404");
}

TEST_F(TlsListenerTest, PlainAndTlsConnectionsShareAPort) {
  Start(Security::kBoth);
  EXPECT_THAT(Ask(Dial()), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_THAT(Ask(TlsTunnel::Options{}), StartsWith("HTTP/1.1 200 OK"));
  H2TestClient plain(Dial());
  const std::unique_ptr<TlsTunnel> tunnel = Connect({.protocols = {"h2"}});
  H2TestClient secure(tunnel->TakeSocket());
  for (H2TestClient* client : {&plain, &secure}) {
    const int32_t call = client->Call("/test.Echo/Unary", "x");
    ASSERT_TRUE(client->AwaitClosed(call));
    EXPECT_EQ(client->stream(call).status(), "0");
  }
}

TEST_F(TlsListenerTest, OnlyClientsWithAValidCertificateAreServed) {
  VerifyClients();
  options_.certificates_name_users = true;
  files_.Make("client", "ca", "alice", "DNS:alice.example");
  files_.MakeAuthority("other");
  files_.Make("stranger", "other", "alice", "DNS:alice.example");
  Start();
  for (const int version : {TLS1_2_VERSION, TLS1_3_VERSION}) {
    TlsTunnel::Options none{.version_max = version}, stranger = With("stranger"), client = With("client");
    stranger.version_max = client.version_max = version;
    EXPECT_EQ(Ask(none), "");
    EXPECT_EQ(Ask(stranger), "");
    EXPECT_THAT(Ask(client), StartsWith("HTTP/1.1 200 OK"));
  }
  EXPECT_EQ(Refused("tls_handshake"), 4u);
  const std::unique_ptr<TlsTunnel> tunnel = Connect(With("client", {"h2"}));
  H2TestClient calls(tunnel->TakeSocket());
  const int32_t call = calls.Call("/test.Echo/Name", "x");
  ASSERT_TRUE(calls.AwaitClosed(call));
  EXPECT_EQ(calls.stream(call).in, GrpcMessage("alice"));
}

TEST_F(TlsListenerTest, NamesOfClientsMustBeAllowedAndNotRevoked) {
  TrustedCallers& callers = VerifyClients();
  files_.Make("good", "ca", "bad.example", "DNS:good.example,IP:10.0.0.7");
  files_.Make("bad", "ca", "good.example", "DNS:bad.example");
  files_.Make("nameless", "ca", "good.example", "email:a@b.c");
  files_.Make("address", "ca", "x", "IP:10.0.0.7");
  files_.Make("revoked", "ca", "x", "DNS:good.example");
  files_.Revoke("ca", "revoked");
  callers.allowed_host_names = {"good.example", "10.0.0.7"};
  callers.revocation_file = files_.Path("ca", "crl");
  Start();
  EXPECT_NE(Ask(With("good")), "");
  EXPECT_NE(Ask(With("address")), "");
  EXPECT_EQ(Ask(With("bad")), "");
  EXPECT_EQ(Ask(With("nameless")), "") << "the common name does not count";
  EXPECT_EQ(Ask(With("revoked")), "");
  files_.Revoke("ca", "good");
  EXPECT_EQ(Ask(With("good")), "") << "the list is read again";
  std::filesystem::remove(callers.revocation_file);
  EXPECT_EQ(Ask(With("address")), "") << "without the list, nobody is known not to be revoked";
}

TEST_F(TlsListenerTest, ARenewedCertificateIsUsedByTheNextConnection) {
  const auto replace = [&](const std::string& name, const std::string& kind) {
    const std::string beside = files_.Path("server", "new");
    std::filesystem::copy_file(files_.Path(name, kind), beside);
    std::filesystem::rename(beside, files_.Path("server", kind));
  };
  for (const char* name : {"one", "two"}) files_.Make(name, "ca", name, "IP:127.0.0.1");
  Start();
  const std::unique_ptr<TlsTunnel> old = Connect();
  EXPECT_EQ(old->server_name(), "server");
  std::string current = "server";
  for (int i = 0; i < 20; ++i) {
    const std::string next = i % 2 == 0 ? "one" : "two";
    replace(next, "crt");
    EXPECT_EQ(Connect()->server_name(), current) << "the key does not fit yet";
    replace(next, "key");
    EXPECT_EQ(Connect()->server_name(), next);
    current = next;
  }
  std::filesystem::remove(files_.Path("server", "key"));
  EXPECT_EQ(Connect()->server_name(), current);
  ASSERT_EQ(mkfifo(files_.Path("server", "key").c_str(), 0600), 0);
  EXPECT_EQ(Connect()->server_name(), current) << "nobody writes to the FIFO";
  EXPECT_THAT(Ask(old->TakeSocket()), StartsWith("HTTP/1.1 200 OK")) << "earlier connections are not affected";
}

TEST_F(TlsListenerTest, SilentClientsAreDisconnectedWhileOthersAreServed) {
  options_.handshake_timeout = std::chrono::seconds(8);
  Start();
  std::vector<std::unique_ptr<RawPeer>> silent;
  for (int i = 0; i < 300; ++i) silent.push_back(std::make_unique<RawPeer>(Dial()));
  silent.push_back(std::make_unique<RawPeer>(Dial()));
  silent.back()->Send("\x16\x03\x01", false);
  EXPECT_THAT(Ask(TlsTunnel::Options{}), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_FALSE(silent.front()->hung_up());
  for (const auto& peer : silent) EXPECT_TRUE(peer->AwaitClose(std::chrono::seconds(30)));
  EXPECT_EQ(Refused("tls_handshake"), silent.size());
}

TEST_F(TlsListenerTest, MetricsAddressesCompareTheClientsAddress) {
  VerifyClients().skip_address_check = false;
  files_.Make("here", "ca", "x", "IP:127.0.0.1");
  files_.Make("elsewhere", "ca", "x", "IP:192.0.2.1");
  Start(Security::kTls, Serves::kMetrics);
  EXPECT_NE(Ask(With("here")), "");
  EXPECT_EQ(Ask(With("elsewhere")), "");
}

TEST_F(TlsListenerTest, UnusableFilesAreReportedAtTheStart) {
  options_.addresses = {{{.host = "127.0.0.1"}, Serves::kRpcAndHttp, Security::kTls}};
  options_.tls->key_file = files_.Path("ca", "key");
  const auto opened = Listener::Open(options_, endpoints_, metrics_, nullptr, [](ClientConnection) {});
  EXPECT_THAT(std::string(opened.status().message()), HasSubstr("ca.key"));
  options_.tls->key_file = "/no/such/key";
  const auto missing = Listener::Open(options_, endpoints_, metrics_, nullptr, [](ClientConnection) {});
  EXPECT_THAT(std::string(missing.status().message()),
              HasSubstr("/no/such/key cannot be read: no such file or directory"));
}

}  // namespace
}  // namespace regent::server
