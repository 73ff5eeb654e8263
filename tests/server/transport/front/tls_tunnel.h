// A TLS client for tests. Its plaintext side is a socket, so that tests use the same HTTP clients as without TLS. A thread
// passes the bytes on.
#pragma once

#include <glog/logging.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/net/byte_stream.h"
#include "server/base/net/tls.h"
#include "tests/server/transport/grpc/rpc_h2_client.h"

namespace regent::server {

class TlsTunnel {
 public:
  struct Options {
    std::vector<std::string> protocols;  // offered by ALPN
    std::string certificate_file;        // empty: none
    std::string key_file;
    int version_max = 0;  // 0: the latest
  };

  // `server` is a connected, non-blocking socket.
  TlsTunnel(OwnedFd server, const Options& options) : stream_(std::move(server), NewSession(options)) {
    while (true) {
      const ByteStream::Progress progress = stream_.Handshake();
      if (progress == ByteStream::Progress::kDone) break;
      if (progress != ByteStream::Progress::kWait) return;
      pollfd waiting{stream_.fd(), POLLIN, 0};
      poll(&waiting, 1, 10'000);
    }
    connected_ = true;
    auto [inner, outer] = ConnectedSockets();
    inner_ = std::move(inner);
    outer_ = std::move(outer);
    thread_ = std::thread([this] { Run(); });
  }
  ~TlsTunnel() {
    stopping_.store(true);
    if (thread_.joinable()) thread_.join();
  }

  bool connected() const { return connected_; }
  OwnedFd TakeSocket() { return std::move(outer_); }  // plaintext

  std::string protocol() const {
    const unsigned char* name = nullptr;
    unsigned int size = 0;
    SSL_get0_alpn_selected(stream_.ssl(), &name, &size);
    return {reinterpret_cast<const char*>(name), size};
  }
  std::string server_name() const { return PeerCommonName(stream_.ssl()); }

 private:
  static SslHandle NewSession(const Options& options) {
    const ContextHandle context(SSL_CTX_new(TLS_client_method()));
    SSL_CTX_set_max_proto_version(context.get(), options.version_max);
    if (!options.certificate_file.empty()) {
      CHECK_EQ(SSL_CTX_use_certificate_chain_file(context.get(), options.certificate_file.c_str()), 1);
      CHECK_EQ(SSL_CTX_use_PrivateKey_file(context.get(), options.key_file.c_str(), SSL_FILETYPE_PEM), 1);
    }
    SslHandle ssl(SSL_new(context.get()));
    std::string list;
    for (const std::string& protocol : options.protocols) list += static_cast<char>(protocol.size()) + protocol;
    if (!list.empty()) {
      SSL_set_alpn_protos(ssl.get(), reinterpret_cast<const unsigned char*>(list.data()),
                          static_cast<unsigned int>(list.size()));
    }
    SSL_set_connect_state(ssl.get());
    return ssl;
  }

  void Run() {
    std::string to_client, to_server;
    std::array<char, 16'384> buffer;
    while (!stopping_.load()) {
      bool moved = false;
      if (to_client.empty()) {
        const ByteStream::Moved got = stream_.Read(buffer);
        to_client.assign(buffer.data(), got.bytes);
        if (got.progress == ByteStream::Progress::kClosed || got.progress == ByteStream::Progress::kFailed) break;
      }
      if (!to_client.empty()) {
        const ssize_t sent = send(inner_.get(), to_client.data(), to_client.size(), MSG_NOSIGNAL);
        if (sent > 0) to_client.erase(0, static_cast<size_t>(sent));
        moved = sent > 0;
      }
      if (to_server.empty()) {
        const ssize_t got = recv(inner_.get(), buffer.data(), buffer.size(), 0);
        if (got == 0) break;
        if (got > 0) to_server.assign(buffer.data(), static_cast<size_t>(got));
      }
      if (!to_server.empty()) {
        const size_t sent = stream_.Write(std::string_view(to_server)).bytes;
        to_server.erase(0, sent);
        moved |= sent > 0;
      }
      if (moved) continue;
      pollfd waiting[] = {{stream_.fd(), POLLIN, 0}, {inner_.get(), POLLIN, 0}};
      poll(waiting, 2, 2);
    }
    stream_.EndWriting();
    shutdown(inner_.get(), SHUT_RDWR);
  }

  ByteStream stream_;
  OwnedFd inner_, outer_;
  bool connected_ = false;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace regent::server
