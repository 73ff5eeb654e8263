// Members that know each other by their keys, with real certificates and sockets.
#pragma once

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/net/public_key.h"
#include "server/base/net/self_certificate.h"
#include "server/base/net/tls.h"
#include "server/transport/peer/member_keys.h"
#include "tests/server/transport/peer/transport_fixture.h"

namespace regent::testing {

class KeyedTest : public ::testing::Test {
 protected:
  KeyedTest() : folder_(::testing::TempDir() + "/keyed_" + std::to_string(getpid())) {}
  ~KeyedTest() override { std::filesystem::remove_all(folder_); }

  std::string Folder(const std::string& name) const { return folder_ + "/" + name; }
  server::TlsOptions Tls(const std::string& name) const {
    EXPECT_TRUE(server::EnsureSelfCertificate(Folder(name), {"127.0.0.1"}, 1).ok());
    return {.certificate_file = server::SelfCertificatePath(Folder(name)),
            .key_file = server::SelfKeyPath(Folder(name)),
            .hosts = server::PinnedKeys{},
            .callers = server::PinnedKeys{}};
  }
  std::string KeyOf(const std::string& name) const { return *server::FileKeyDigest(Tls(name).certificate_file); }

  // The options of a member with the key `name` that knows the others by `keys`.
  std::function<void(server::TransportOptions&)> With(const std::string& name, const server::MemberKeys& keys) const {
    return [this, name, &keys](server::TransportOptions& options) {
      options.tls = Tls(name);
      options.keys = &keys;
      options.listen[0].secure = true;
    };
  }
  // A list in which member 1 has the key "a", and member 2 "b".
  std::vector<api::Member> TwoMembers() const {
    return {{.id = 1, .incarnation = 11, .key = KeyOf("a")}, {.id = 2, .incarnation = 12, .key = KeyOf("b")}};
  }
  // Whether `b` connects to `a` within a time that allows for several attempts.
  static bool ConnectsSoon(Member& b, Member& a, std::chrono::milliseconds time = std::chrono::milliseconds(1500)) {
    b.transport().SetPeers({{a.id(), {a.url()}}});
    const auto end = std::chrono::steady_clock::now() + time;
    while (std::chrono::steady_clock::now() < end) {
      if (b.Connected(a)) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    return false;
  }

  const std::string folder_;
};

// A process at a peer port that accepts one TLS connection with the key "c" and records what it receives.
class Impostor {
 public:
  explicit Impostor(const server::TlsOptions& tls) : listening_(*server::OpenListenSocket(address_)) {
    thread_ = std::thread([this, tls] { Receive(tls); });
  }
  ~Impostor() { thread_.join(); }

  const server::SocketAddress& address() const { return address_; }
  bool is_done() const { return done_; }               // the connection was closed
  size_t received_bytes() const { return received_; }  // after the TLS handshake

 private:
  using Progress = server::ByteStream::Progress;

  void Receive(const server::TlsOptions& tls) {
    pollfd ready{.fd = listening_.get(), .events = POLLIN};
    if (poll(&ready, 1, 10'000) != 1) return;
    server::ByteStream stream(server::OwnedFd(accept4(listening_.get(), nullptr, nullptr, SOCK_NONBLOCK)),
                              *server::NewServerTls(tls));
    while (stream.Handshake() == Progress::kWait) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    std::array<char, 1000> bytes;
    while (true) {
      const server::ByteStream::Moved moved = stream.Read(bytes);
      received_ += moved.bytes;
      if (moved.progress == Progress::kClosed || moved.progress == Progress::kFailed) break;
      if (moved.progress == Progress::kWait) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    done_ = true;
  }

  server::SocketAddress address_{.host = "127.0.0.1"};
  const server::OwnedFd listening_;
  std::atomic<bool> done_{false};
  std::atomic<size_t> received_{0};
  std::thread thread_;
};

}  // namespace regent::testing
