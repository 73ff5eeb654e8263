#include "server/base/net/socket_bio.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstddef>

#include "glog/logging.h"
#include "server/base/net/uninterrupted.h"

namespace regent::server {
namespace {

struct SocketOfBio {
  int fd = -1;
  bool emptied = false;
};

SocketOfBio& SocketOf(BIO* bio) { return *static_cast<SocketOfBio*>(BIO_get_data(bio)); }

bool WouldBlock() { return errno == EAGAIN || errno == EWOULDBLOCK; }

int ReadSocket(BIO* bio, char* into, size_t size, size_t* done) {
  SocketOfBio& socket = SocketOf(bio);
  BIO_clear_retry_flags(bio);
  const ssize_t got = Uninterrupted([&] { return recv(socket.fd, into, size, 0); });
  socket.emptied = got < static_cast<ssize_t>(size);
  if (got > 0) {
    *done = static_cast<size_t>(got);
    return 1;
  }
  if (got == 0) BIO_set_flags(bio, BIO_FLAGS_IN_EOF);
  if (got < 0 && WouldBlock()) BIO_set_retry_read(bio);
  return 0;
}

int WriteSocket(BIO* bio, const char* bytes, size_t size, size_t* done) {
  BIO_clear_retry_flags(bio);
  const ssize_t sent = Uninterrupted([&] { return send(SocketOf(bio).fd, bytes, size, MSG_NOSIGNAL); });
  if (sent > 0) {
    *done = static_cast<size_t>(sent);
    return 1;
  }
  if (sent < 0 && WouldBlock()) BIO_set_retry_write(bio);
  return 0;
}

long Control(BIO* bio, int command, long, void*) {  // NOLINT: OpenSSL's types
  if (command == BIO_CTRL_EOF) return BIO_test_flags(bio, BIO_FLAGS_IN_EOF) != 0 ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

int Destroy(BIO* bio) {
  delete static_cast<SocketOfBio*>(BIO_get_data(bio));
  return 1;
}

BIO_METHOD* MakeSocketMethod() {
  BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "regent socket");
  CHECK(method != nullptr);
  BIO_meth_set_read_ex(method, ReadSocket);
  BIO_meth_set_write_ex(method, WriteSocket);
  BIO_meth_set_ctrl(method, Control);
  BIO_meth_set_destroy(method, Destroy);
  return method;
}

}  // namespace

BIO* NewSocketBio(int fd) {
  static BIO_METHOD* const method = MakeSocketMethod();  // never freed
  BIO* const bio = BIO_new(method);
  if (bio == nullptr) return nullptr;
  BIO_set_data(bio, new SocketOfBio{fd});
  BIO_set_init(bio, 1);
  return bio;
}

bool WasEmptied(BIO* bio) { return SocketOf(bio).emptied; }

}  // namespace regent::server
