// A server on the loopback interface that a test scripts, one connection after the other.
#pragma once

#include <sys/socket.h>

#include <array>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "glog/logging.h"
#include "server/base/bucket/waiter.h"
#include "server/base/net/byte_stream.h"

namespace regent::server {

// Its calls block.
struct ScriptedPeer {
  // Returns fewer bytes if the client closes the connection.
  std::string Read(size_t count) {
    std::string bytes(count, '\0');
    size_t filled = 0;
    for (size_t got = 1; filled < count && got > 0; filled += got)
      got = stream.Read(std::span(bytes).subspan(filled)).bytes;
    return bytes.substr(0, filled);
  }
  std::string ReadHead() {
    std::string head;
    for (std::string byte; !head.ends_with("\r\n\r\n") && !(byte = Read(1)).empty();) head += byte;
    return head;
  }
  bool Write(std::string_view bytes) {
    for (size_t sent = 1; !bytes.empty() && sent > 0; bytes.remove_prefix(sent)) sent = stream.Write(bytes).bytes;
    return bytes.empty();
  }
  // Returns the request, with its body.
  std::string Answer(std::string_view response) {
    std::string request = ReadHead();
    if (const size_t at = request.find("content-length:"); at != std::string::npos)
      request += Read(std::stoul(request.substr(request.find(' ', at))));
    Write(response);
    return request;
  }
  void StartTls(SSL_CTX* context) {
    SslHandle ssl(SSL_new(context));
    SSL_set_accept_state(ssl.get());
    stream = ByteStream(OwnedFd(dup(stream.fd())), std::move(ssl));
    stream.Handshake();
  }

  ByteStream stream;
};

class ScriptedServer {
 public:
  // The script gets each connection with its number, from 0.
  explicit ScriptedServer(std::function<void(ScriptedPeer&, int)> script)
      : listener_(OpenListenSocket(address_).value()), thread_([this, script = std::move(script)] {
          for (int number = 0; waiter_.Await({.fd = listener_.get(), .events = POLLIN}, std::chrono::hours(1)).ok();
               ++number) {
            ScriptedPeer peer{ByteStream(OwnedFd(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)))};
            script(peer, number);
          }
        }) {}
  ~ScriptedServer() { waiter_.Cancel(); }

  std::string address() const { return ToText(address_); }

 private:
  SocketAddress address_{.host = "127.0.0.1"};
  OwnedFd listener_;
  BucketWaiter waiter_;
  std::jthread thread_;
};

}  // namespace regent::server
