#include "server/base/net/byte_stream.h"

#include <openssl/err.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "glog/logging.h"
#include "server/base/net/socket_bio.h"
#include "server/base/net/uninterrupted.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

constexpr size_t kRecordBytes = 16 * 1024;  // the maximum payload of a TLS record

// Removes all errors from OpenSSL's queue and returns the oldest one, which is the cause.
std::string TakeSslError() {
  const unsigned long code = ERR_get_error();  // NOLINT: OpenSSL's type
  ERR_clear_error();
  if (code == 0) return "TLS error without details";
  std::array<char, 256> text{};
  ERR_error_string_n(code, text.data(), text.size());
  return text.data();
}

}  // namespace

ByteStream::ByteStream(OwnedFd fd, SslHandle ssl) : fd_(std::move(fd)), ssl_(std::move(ssl)) {
  if (ssl_ == nullptr) return;
  BIO* const socket = NewSocketBio(fd_.get());
  CHECK(socket != nullptr) << "out of memory";
  SSL_set_bio(ssl_.get(), socket, socket);
  // A repeated write may pass a buffer at another address. An idle connection needs no buffers.
  SSL_set_mode(ssl_.get(),
               SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
}

ByteStream::Progress ByteStream::Handshake() {
  if (ssl_ == nullptr) return Progress::kDone;
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  const Progress progress = result == 1 ? Progress::kDone : FromSsl(result);
  if (progress == Progress::kClosed) error_ = "the other side closed the connection; it may not use TLS";
  return progress;
}

ByteStream::Moved ByteStream::Read(std::span<char> into) {
  if (ssl_ == nullptr) {
    const ssize_t size = Uninterrupted([&] { return recv(fd_.get(), into.data(), into.size(), 0); });
    if (size > 0) return {Progress::kDone, static_cast<size_t>(size), static_cast<size_t>(size) < into.size()};
    return {size == 0 ? Progress::kClosed : FromErrno(), 0};
  }
  ERR_clear_error();
  size_t bytes = 0;
  const int result = SSL_read_ex(ssl_.get(), into.data(), into.size(), &bytes);
  if (result != 1) return {FromSsl(result), 0};
  return {Progress::kDone, bytes, WasEmptied(SSL_get_rbio(ssl_.get())) && SSL_has_pending(ssl_.get()) == 0};
}

ByteStream::Moved ByteStream::Write(std::string_view data) {
  if (ssl_ == nullptr) {
    const ssize_t size = Uninterrupted([&] { return send(fd_.get(), data.data(), data.size(), MSG_NOSIGNAL); });
    if (size >= 0) return {Progress::kDone, static_cast<size_t>(size)};
    return {FromErrno(), 0};
  }
  ERR_clear_error();
  size_t bytes = 0;
  const int result = SSL_write_ex(ssl_.get(), data.data(), data.size(), &bytes);
  return result == 1 ? Moved{Progress::kDone, bytes} : Moved{FromSsl(result), 0};
}

ByteStream::Moved ByteStream::Write(std::span<const iovec> pieces) {
  if (ssl_ != nullptr) return WriteRecord(pieces);
  msghdr message = {};
  message.msg_iov = const_cast<iovec*>(pieces.data());
  message.msg_iovlen = pieces.size();
  const ssize_t size = Uninterrupted([&] { return sendmsg(fd_.get(), &message, MSG_NOSIGNAL); });
  if (size >= 0) return {Progress::kDone, static_cast<size_t>(size)};
  return {FromErrno(), 0};
}

// Copies small pieces together, so that they share a record. If the socket is full, OpenSSL keeps the encrypted record
// and expects at least as many bytes at the next call. As the pieces only grow, the next call passes them.
ByteStream::Moved ByteStream::WriteRecord(std::span<const iovec> pieces) {
  static thread_local std::array<char, kRecordBytes> record;
  if (pieces.size() == 1 || pieces[0].iov_len >= kRecordBytes) {
    return Write(
        std::string_view(static_cast<const char*>(pieces[0].iov_base), std::min(pieces[0].iov_len, kRecordBytes)));
  }
  size_t size_bytes = 0;
  for (const iovec& piece : pieces) {
    const size_t part = std::min(piece.iov_len, record.size() - size_bytes);
    std::memcpy(record.data() + size_bytes, piece.iov_base, part);
    size_bytes += part;
    if (size_bytes == record.size()) break;
  }
  return Write(std::string_view(record.data(), size_bytes));
}

void ByteStream::EndWriting() {
  // OpenSSL forbids this after an error and during a handshake.
  if (ssl_ != nullptr && error_.empty() && SSL_is_init_finished(ssl_.get()) == 1) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());  // sends the notification if the socket accepts it, and does not wait for the answer
    ERR_clear_error();
  }
  shutdown(fd_.get(), SHUT_WR);
}

ByteStream::Progress ByteStream::FromSsl(int result) {
  const int system_error = errno;
  switch (SSL_get_error(ssl_.get(), result)) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
      return Progress::kWait;
    case SSL_ERROR_ZERO_RETURN:
      return Progress::kClosed;
    case SSL_ERROR_SYSCALL:
      if (system_error == ECONNRESET || system_error == EPIPE) return Progress::kClosed;
      error_ = system_error == 0 ? "the connection ended unexpectedly" : SystemError(system_error);
      return Progress::kFailed;
    default:
      const bool is_refused = ERR_GET_REASON(ERR_peek_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED;
      error_ = TakeSslError();
      if (is_refused) {  // for example, the certificate has expired
        error_ += std::string(": ") + X509_verify_cert_error_string(SSL_get_verify_result(ssl_.get()));
      }
      return Progress::kFailed;
  }
}

ByteStream::Progress ByteStream::FromErrno() {
  if (errno == EAGAIN || errno == EWOULDBLOCK) return Progress::kWait;
  if (errno == ECONNRESET || errno == EPIPE) return Progress::kClosed;
  error_ = SystemError(errno);
  return Progress::kFailed;
}

}  // namespace regent::server
