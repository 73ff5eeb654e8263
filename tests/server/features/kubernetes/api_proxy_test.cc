// The proxy with real sockets on loopback. The suite `distro` covers a machine that loses power.
#include "server/features/kubernetes/api_proxy.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <thread>

namespace regent::server {
namespace {

using namespace std::chrono_literals;

constexpr int kHangMilliseconds = 60'000;

bool IsReadable(const OwnedFd& socket, int milliseconds = kHangMilliseconds) {
  pollfd wanted{.fd = socket.get(), .events = POLLIN, .revents = 0};
  return poll(&wanted, 1, milliseconds) == 1;
}

void Send(const OwnedFd& socket, std::string_view bytes) {
  ASSERT_EQ(send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes));
}

// Returns fewer bytes if the connection ends.
std::string Receive(const OwnedFd& socket, size_t size_bytes) {
  std::string bytes(size_bytes, '\0');
  size_t received = 0;
  while (received < size_bytes) {
    EXPECT_TRUE(IsReadable(socket)) << "it hangs";
    const ssize_t size = recv(socket.get(), bytes.data() + received, size_bytes - received, MSG_DONTWAIT);
    if (size <= 0) break;
    received += static_cast<size_t>(size);
  }
  return bytes.substr(0, received);
}

struct FakeApiServer {
  OwnedFd Accept() const { return OwnedFd(IsReadable(listener) ? accept(listener.get(), nullptr, nullptr) : -1); }

  SocketAddress address{.host = "127.0.0.1"};
  OwnedFd listener = OpenListenSocket(address).value();
};

class ApiProxyTest : public ::testing::Test {
 protected:
  ApiProxyTest() { EXPECT_TRUE(BindSocket(stopped_).ok()); }

  void Open(std::vector<SocketAddress> targets, ApiProxy::Options options = {.next_target_after = 1h, .timeout = 1h}) {
    proxy_ = ApiProxy::Open(options, std::move(targets), metrics_).value();
  }
  OwnedFd Connect(std::string_view hello = "hello") {
    OwnedFd client = BeginConnect({.host = "127.0.0.1", .port = proxy_->port()}).value();
    fcntl(client.get(), F_SETFL, 0);
    if (!hello.empty()) Send(client, hello);
    return client;
  }
  // Returns the server's end.
  static OwnedFd Answer(const FakeApiServer& server, const OwnedFd& client) {
    OwnedFd accepted = server.Accept();
    EXPECT_EQ(Receive(accepted, 5), "hello");
    Send(accepted, "welcome");
    EXPECT_EQ(Receive(client, 7), "welcome");
    return accepted;
  }
  uint64_t Failures(std::string_view reason) {
    return metrics_.regent_kubernetes_proxy_failures_total.With({reason}).value();
  }

  SocketAddress stopped_{.host = "127.0.0.1"};  // refuses connections
  FakeApiServer first_, second_;
  Metrics metrics_;
  std::unique_ptr<ApiProxy> proxy_;
};

TEST_F(ApiProxyTest, OnlyTheFirstTargetIsUsedIfItAnswers) {
  Open({first_.address, second_.address});
  const OwnedFd client = Connect(), server = Answer(first_, client);
  EXPECT_FALSE(IsReadable(second_.listener, 0));
}

TEST_F(ApiProxyTest, StoppedTargetsAreSkippedAtOnce) {
  Open({stopped_, {.host = "no address"}, first_.address, second_.address});
  const OwnedFd client = Connect();
  first_.Accept();  // and closes without an answer
  Answer(second_, client);
}

TEST_F(ApiProxyTest, AHangingTargetGetsNoRequest) {
  Open({first_.address, second_.address}, {.next_target_after = 10ms, .timeout = 1h});
  const OwnedFd client = Connect(), server = Answer(second_, client);
  Send(client, "request");
  EXPECT_EQ(Receive(server, 7), "request");
  EXPECT_EQ(Receive(first_.Accept(), 100), "hello");
}

TEST_F(ApiProxyTest, ASlowTargetCanStillWin) {
  Open({first_.address, second_.address}, {.next_target_after = 10ms, .timeout = 1h});
  const OwnedFd client = Connect("hel"), hanging = second_.Accept();
  Send(client, "lo");
  Answer(first_, client);
}

TEST_F(ApiProxyTest, WithoutAnApiServerTheClientIsClosed) {
  Open({stopped_});
  EXPECT_EQ(Receive(Connect(), 1), "");
  EXPECT_EQ(Failures("no_api_server"), 1);
  proxy_->SetTargets({second_.address});
  Answer(second_, Connect());
}

TEST_F(ApiProxyTest, SilenceEndsAConnectionOnlyBeforeTheAnswer) {
  Open({first_.address}, {.next_target_after = 1h, .timeout = 2s});
  const OwnedFd client = Connect(), server = Answer(first_, client);
  const OwnedFd silent = Connect(""), unanswered = Connect();
  EXPECT_EQ(Receive(silent, 1), "");
  EXPECT_EQ(Receive(unanswered, 1), "");
  EXPECT_EQ(Failures("no_api_server"), 1);
  Send(server, "event");
  EXPECT_EQ(Receive(client, 5), "event");
}

TEST_F(ApiProxyTest, MuchDataAndItsEndPassInBothDirections) {
  Open({first_.address});
  const OwnedFd client = Connect(), server = Answer(first_, client);
  std::string data;
  for (int i = 0; data.size() < (16 << 20); ++i) data += std::to_string(i);
  for (const auto& [from, to] : {std::pair(&client, &server), std::pair(&server, &client)}) {
    const std::jthread sender([&data, source = from] {
      Send(*source, data);
      shutdown(source->get(), SHUT_WR);
    });
    EXPECT_TRUE(Receive(*to, data.size() + 1) == data);
  }
}

TEST_F(ApiProxyTest, ConnectionsAreLimited) {
  Open({first_.address}, {.connections_max = 1, .next_target_after = 1h, .timeout = 1h});
  const OwnedFd client = Connect(), server = Answer(first_, client);
  EXPECT_EQ(Receive(Connect(""), 1), "");
  EXPECT_EQ(Failures("too_many_connections"), 1);
  shutdown(client.get(), SHUT_WR);
  shutdown(server.get(), SHUT_WR);
  EXPECT_EQ(Receive(client, 1) + Receive(server, 1), "");
  Answer(first_, Connect());
}

TEST_F(ApiProxyTest, APortInUseIsNamedWithItsFlag) {
  EXPECT_THAT(std::string(ApiProxy::Open({.port = first_.address.port}, {}, metrics_).status().message()),
              ::testing::StartsWith("--kubernetes-proxy-port: listen tcp 127.0.0.1:"));
}

}  // namespace
}  // namespace regent::server
