// The listener with real sockets: which handler gets which connection, and what happens to misbehaving clients.
#include "server/transport/front/listener.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cstring>

#include "server/base/net/socket.h"
#include "server/base/runtime/mutex.h"
#include "tests/server/transport/grpc/rpc_fake_backend.h"

namespace regent::server {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

void ConnectTcp(const OwnedFd& fd, int port) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<uint16_t>(port));
  inet_pton(AF_INET, "127.0.0.1", &to.sin_addr);
  EXPECT_EQ(connect(fd.get(), reinterpret_cast<sockaddr*>(&to), sizeof to), 0) << std::strerror(errno);
}

OwnedFd Connect(const ListenAddress& address) {
  OwnedFd fd(socket(address.is_unix ? AF_UNIX : AF_INET, SOCK_STREAM, 0));
  if (address.is_unix) {
    sockaddr_un to{};
    to.sun_family = AF_UNIX;
    std::strcpy(to.sun_path, address.host.c_str());
    EXPECT_EQ(connect(fd.get(), reinterpret_cast<sockaddr*>(&to), sizeof to), 0) << std::strerror(errno);
  } else {
    ConnectTcp(fd, address.port);
  }
  return fd;
}

void Write(const OwnedFd& fd, std::string_view text) {
  EXPECT_EQ(send(fd.get(), text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
}

bool WaitReadable(const OwnedFd& fd, int milliseconds = 10'000) {
  pollfd waiting{fd.get(), POLLIN, 0};
  return poll(&waiting, 1, milliseconds) == 1;
}

// Reads until the server closes the connection.
std::string ReadAll(const OwnedFd& fd) {
  std::string out;
  char buffer[4096];
  while (WaitReadable(fd)) {
    const ssize_t size = recv(fd.get(), buffer, sizeof buffer, 0);
    if (size <= 0) return out;
    out.append(buffer, static_cast<size_t>(size));
  }
  ADD_FAILURE() << "not closed";
  return out;
}

// Reads until `end` has arrived.
std::string ReadUntil(const OwnedFd& fd, std::string_view end) {
  std::string out;
  char c = 0;
  while (out.size() < end.size() || out.substr(out.size() - end.size()) != end) {
    if (!WaitReadable(fd) || recv(fd.get(), &c, 1, 0) <= 0) {
      ADD_FAILURE() << "ended after " << out;
      return out;
    }
    out += c;
  }
  return out;
}

class ListenerTest : public ::testing::Test {
 protected:
  void Start(std::vector<ListenAddress> addresses) {
    options_.addresses = std::move(addresses);
    auto listener = Listener::Open(options_, endpoints_, metrics_, [this](int fd) {
      const MutexLock lock(mutex_);
      handed_over_.emplace_back(fd);
      ready_.NotifyAll();
    });
    ASSERT_TRUE(listener.ok()) << listener.status();
    listener_ = *std::move(listener);
    listener_->Start();
  }
  void StartOne(ListenAddress::Serves serves = ListenAddress::Serves::kRpcAndHttp) {
    Start({{{.host = "127.0.0.1"}, serves}});
  }
  OwnedFd Dial(size_t index = 0) { return Connect(listener_->addresses()[index]); }

  OwnedFd AwaitHandedOver() {
    mutex_.Lock();
    while (handed_over_.empty()) ready_.Wait(mutex_);
    OwnedFd fd = std::move(handed_over_.back());
    handed_over_.pop_back();
    mutex_.Unlock();
    return fd;
  }

  uint64_t Refused(std::string_view reason) { return metrics_.client_refused_total.With({reason}).value(); }

  HttpEndpoints::Options endpoint_options_{.versions = [] {
    return HttpEndpoints::Versions{"3.7.5", "3.7.0", "3.7.0", "0.1.0"};
  }};
  FakeBackend backend_;
  Metrics metrics_;
  HttpEndpoints endpoints_{endpoint_options_, backend_, metrics_};
  Listener::Options options_;
  Mutex mutex_;
  Condition ready_;
  std::vector<OwnedFd> handed_over_;
  std::unique_ptr<Listener> listener_;
};

constexpr char kGet[] = "GET /version HTTP/1.1\r\nHost: x\r\n\r\n";
constexpr char kGetAndClose[] = "GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
constexpr char kVersion[] = R"({"etcdserver":"3.7.5","etcdcluster":"3.7.0","storage":"3.7.0","regent":"0.1.0"})";

TEST_F(ListenerTest, PortZeroIsReplacedByTheRealPort) {
  Start({{{.host = "127.0.0.1"}}, {{.host = "localhost"}}, {{.host = ""}}});
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_NE(listener_->addresses()[i].port, 0);
    const OwnedFd fd = Dial(i);
    Write(fd, kGetAndClose);
    EXPECT_THAT(ReadAll(fd), EndsWith(kVersion));
  }
}

TEST_F(ListenerTest, AnAddressInUseIsAnErrorThatNamesIt) {
  StartOne();
  Listener::Options second{.addresses = {listener_->addresses()[0]}};
  const auto opened = Listener::Open(second, endpoints_, metrics_, [](int) {});
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.status().message(), "listen tcp 127.0.0.1:" + std::to_string(listener_->addresses()[0].port) +
                                           ": bind: address already in use");
}

TEST_F(ListenerTest, Http2GoesToTheRpcEngineWithNoByteTaken) {
  StartOne();
  const OwnedFd client = Dial();
  constexpr char kPreface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  Write(client, "P");  // one byte decides nothing yet: it could be POST
  Write(client, kPreface + 1);
  const OwnedFd server = AwaitHandedOver();
  Write(client, "frames");
  const timeval timeout{5, 0};
  setsockopt(server.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  std::string got(strlen(kPreface) + 6, '\0');
  pollfd readable{server.get(), POLLIN, 0};
  size_t size = 0;
  while (size < got.size() && poll(&readable, 1, 5000) == 1) {
    size += static_cast<size_t>(std::max<ssize_t>(0, recv(server.get(), got.data() + size, got.size() - size, 0)));
  }
  EXPECT_EQ(got, std::string(kPreface) + "frames");
}

TEST_F(ListenerTest, AClientThatLeavesBeforeItsProtocolIsKnownKeepsNoDescriptor) {
  StartOne();
  const OwnedFd client = Dial();
  Write(client, "P");
  poll(nullptr, 0, 50);  // the listener has seen the byte
  shutdown(client.get(), SHUT_WR);
  pollfd ended{client.get(), POLLIN, 0};
  ASSERT_EQ(poll(&ended, 1, 5000), 1);
  char byte = 0;
  EXPECT_LE(recv(client.get(), &byte, 1, 0), 0) << "the server waits for more";
}

TEST_F(ListenerTest, APostIsNotTakenForHttp2) {
  StartOne();
  const OwnedFd fd = Dial();
  Write(fd, "P");
  Write(fd, "OST /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(ReadAll(fd), StartsWith("HTTP/1.1 405 Method Not Allowed\r\n"));
}

TEST_F(ListenerTest, RequestsFollowEachOtherOnOneConnectionEvenWhenSentTogether) {
  StartOne();
  const OwnedFd fd = Dial();
  Write(fd, kGet);
  EXPECT_THAT(ReadUntil(fd, kVersion), HasSubstr("Content-Length: 79\r\n"));
  Write(fd, std::string(kGet) + kGet + kGetAndClose);
  const std::string three = ReadAll(fd);
  size_t count = 0;
  for (size_t at = three.find(kVersion); at != std::string::npos; at = three.find(kVersion, at + 1)) ++count;
  EXPECT_EQ(count, 3u);
}

TEST_F(ListenerTest, EachKindOfAddressServesItsOwn) {
  using Serves = ListenAddress::Serves;
  Start({{{.host = "127.0.0.1"}, Serves::kRpcOnly},
         {{.host = "127.0.0.1"}, Serves::kHttpOnly},
         {{.host = "127.0.0.1"}, Serves::kMetrics}});
  const OwnedFd rpc = Dial(0);
  Write(rpc, kGet);
  EXPECT_EQ(ReadAll(rpc), "");
  const OwnedFd http = Dial(1);
  Write(http, kGetAndClose);
  EXPECT_THAT(ReadAll(http), EndsWith(kVersion));
  const OwnedFd http2 = Dial(1);
  Write(http2, "PRI * HTTP/2.0\r\n\r\n");
  EXPECT_EQ(ReadAll(http2), "");
  const OwnedFd metrics = Dial(2);
  Write(metrics, kGetAndClose);
  EXPECT_THAT(ReadAll(metrics), StartsWith("HTTP/1.1 404 Not Found\r\n"));
}

TEST_F(ListenerTest, AUnixSocketServesReplacesAStaleOneAndIsRemoved) {
  const std::string path = ::testing::TempDir() + "/listener_test_" + std::to_string(getpid());
  SocketAddress stale{.is_unix = true, .host = path};
  ASSERT_TRUE(OpenListenSocket(stale).ok());  // bound and closed, but the file remains
  ASSERT_EQ(access(path.c_str(), F_OK), 0);
  Start({{{.is_unix = true, .host = path}}});
  const OwnedFd fd = Dial();
  Write(fd, kGetAndClose);
  EXPECT_THAT(ReadAll(fd), EndsWith(kVersion));
  listener_->Stop();
  EXPECT_NE(access(path.c_str(), F_OK), 0);
}

TEST_F(ListenerTest, GarbageIsAnsweredAndClosed) {
  StartOne();
  const OwnedFd tls = Dial();
  Write(tls, std::string_view("\x16\x03\x01\x02\x00\x01", 6));
  EXPECT_THAT(ReadAll(tls), StartsWith("HTTP/1.1 400 Bad Request\r\n"));
  const OwnedFd endless = Dial();
  Write(endless, "GET /" + std::string(HttpLimits().head_bytes_max, 'a'));
  EXPECT_THAT(ReadAll(endless), StartsWith("HTTP/1.1 431 "));
}

TEST_F(ListenerTest, AtTheLimitTheConnectionIsClosedThatHasBeenIdleTheLongest) {
  options_.idle_connections_max = 3;
  StartOne();
  const OwnedFd used = Dial(), silent = Dial();
  Write(used, kGet);
  (void)ReadUntil(used, kVersion);  // `silent` has been idle for longer
  std::vector<OwnedFd> more;
  for (int i = 0; i < 2; ++i) more.push_back(Dial());
  EXPECT_EQ(ReadAll(silent), "");
  EXPECT_FALSE(WaitReadable(used, 0));
  more.push_back(Dial());
  EXPECT_EQ(ReadAll(used), "");
  Write(more[0], kGetAndClose);
  EXPECT_THAT(ReadAll(more[0]), EndsWith(kVersion));
  EXPECT_EQ(Refused("too_many_connections"), 2u);
}

TEST_F(ListenerTest, UnfinishedRequestsThatHoldTooMuchAreClosedTheOldestFirst) {
  options_.http_bytes_max = 100'000;
  StartOne();
  const std::string head = "POST /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 60000\r\n\r\n";
  const OwnedFd idle = Dial(), first = Dial(), second = Dial();
  Write(idle, kGet);
  (void)ReadUntil(idle, kVersion);
  Write(first, head + std::string(50'000, 'x'));
  Write(second, head);
  const OwnedFd meanwhile = Dial();
  Write(meanwhile, kGetAndClose);
  EXPECT_THAT(ReadAll(meanwhile), EndsWith(kVersion)) << "a connection with little data is served";
  Write(second, std::string(59'000, 'x'));
  EXPECT_EQ(ReadAll(first), "");
  Write(second, std::string(1'000, 'x'));
  EXPECT_THAT(ReadAll(second), StartsWith("HTTP/1.1 405 Method Not Allowed\r\n"));
  Write(idle, kGetAndClose);
  EXPECT_THAT(ReadAll(idle), EndsWith(kVersion));
  EXPECT_EQ(Refused("too_much_memory"), 1u);
}

TEST_F(ListenerTest, AClientThatDoesNotCloseAnEndedConnectionIsCutOff) {
  options_.closing_timeout = std::chrono::seconds(0);
  StartOne();
  const OwnedFd fd = Dial();
  Write(fd, kGetAndClose);
  (void)ReadAll(fd);  // the server has closed its side, ours stays open
  pollfd hung_up{fd.get(), POLLOUT, 0};
  while (send(fd.get(), "x", 1, MSG_NOSIGNAL) == 1 && (hung_up.revents & (POLLERR | POLLHUP)) == 0)
    poll(&hung_up, 1, 10);
}

TEST_F(ListenerTest, ABodyIsAskedForAtOnceWhenItsClientWaits) {
  StartOne();
  const OwnedFd fd = Dial();
  Write(fd, "POST /version HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n");
  EXPECT_EQ(ReadUntil(fd, "\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  Write(fd, "2\r\n{}\r\n0\r\n\r\n");
  EXPECT_THAT(ReadUntil(fd, "Not Allowed\n"), StartsWith("HTTP/1.1 405 Method Not Allowed\r\n"));
}

TEST_F(ListenerTest, AcceptingSurvivesTheLimitOfFileDescriptors) {
  StartOne();
  const OwnedFd waiting(socket(AF_INET, SOCK_STREAM, 0));
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  const rlimit none_left{static_cast<rlim_t>(waiting.get()) + 1, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none_left), 0);
  ConnectTcp(waiting, listener_->addresses()[0].port);
  Write(waiting, kGetAndClose);
  EXPECT_FALSE(WaitReadable(waiting, 300)) << "there was a descriptor left";
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_THAT(ReadAll(waiting), EndsWith(kVersion));
}

TEST_F(ListenerTest, ClientsLeaveDescriptorsForTheStore) {
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  const rlimit few{512, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  StartOne();
  const OwnedFd waiting(socket(AF_INET, SOCK_STREAM, 0));
  std::vector<OwnedFd> others;
  while (others.empty() || others.back().get() < DescriptorsForClients() + DescriptorsInReserve())
    others.emplace_back(dup(waiting.get()));
  ConnectTcp(waiting, listener_->addresses()[0].port);
  Write(waiting, kGetAndClose);
  EXPECT_FALSE(WaitReadable(waiting, 300)) << "the client took a descriptor of the store";
  others.clear();
  EXPECT_THAT(ReadAll(waiting), EndsWith(kVersion));
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

TEST_F(ListenerTest, WithoutDescriptorsIdleConnectionsMakeRoom) {
  StartOne();
  const OwnedFd idle = Dial();
  Write(idle, kGet);
  (void)ReadUntil(idle, kVersion);
  const OwnedFd next(socket(AF_INET, SOCK_STREAM, 0));
  rlimit before{};
  getrlimit(RLIMIT_NOFILE, &before);
  const rlimit none_left{static_cast<rlim_t>(next.get()) + 1, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none_left), 0);
  ConnectTcp(next, listener_->addresses()[0].port);
  Write(next, kGetAndClose);
  EXPECT_EQ(ReadAll(idle), "");
  EXPECT_THAT(ReadAll(next), EndsWith(kVersion));
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

TEST_F(ListenerTest, AnAnswerThatComesAfterTheEndIsDropped) {
  backend_.hold_ranges = true;
  StartOne();
  const OwnedFd fd = Dial();
  Write(fd, "GET /health HTTP/1.1\r\nHost: x\r\n\r\n");
  const OwnedFd other = Dial();
  Write(other, kGetAndClose);
  EXPECT_THAT(ReadAll(other), EndsWith(kVersion)) << "the waiting check must not block others";
  listener_->Stop();
  ASSERT_EQ(backend_.held.size(), 1u);
  listener_.reset();
  backend_.held[0](api::RangeResult());
}

}  // namespace
}  // namespace regent::server
