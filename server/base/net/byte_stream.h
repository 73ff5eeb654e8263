// A non-blocking byte stream over a connected socket, plain or with TLS. Each call reports what it did and whether to try
// again when the socket is ready.
//
// A socket watched with edge-triggered epoll must be read until kWait or `is_drained`, because OpenSSL may hold data that
// has already left the socket. After a Write that returned kWait, the next Write must begin with the same bytes.
//
// Not thread-safe; the owner of the connection synchronises access.
#pragma once

#include <openssl/ssl.h>
#include <sys/uio.h>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "server/base/net/openssl_handles.h"
#include "server/base/net/socket.h"

namespace regent::server {

class ByteStream {
 public:
  enum class Progress : uint8_t {
    kDone,    // some bytes were transferred, or the handshake is complete
    kWait,    // try again when the socket is readable or writable
    kClosed,  // the peer closed or reset the connection
    kFailed,  // see error()
  };
  struct Moved {
    Progress progress = Progress::kWait;
    size_t bytes = 0;         // above 0 if kDone
    bool is_drained = false;  // Read: nothing is left, and epoll will report new data
  };

  // `ssl` is prepared to accept or to connect; null for a plain connection.
  explicit ByteStream(OwnedFd fd, SslHandle ssl = nullptr);

  int fd() const { return fd_.get(); }
  SSL* ssl() const { return ssl_.get(); }  // null: plain

  Progress Handshake();  // kDone immediately on a plain connection
  Moved Read(std::span<char> into);
  Moved Write(std::string_view bytes);
  // Writes the pieces as one sequence. On a plain connection, with one system call; with TLS, one record, which is full
  // if there are enough bytes.
  Moved Write(std::span<const iovec> pieces);

  // Tells the other side that no more data follows. It can still send.
  void EndWriting();

  const std::string& error() const { return error_; }

 private:
  Moved WriteRecord(std::span<const iovec> pieces);
  Progress FromSsl(int result);
  Progress FromErrno();

  OwnedFd fd_;
  SslHandle ssl_;
  std::string error_;
};

}  // namespace regent::server
