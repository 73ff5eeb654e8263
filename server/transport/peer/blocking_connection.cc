#include "server/transport/peer/blocking_connection.h"

#include <poll.h>

#include <chrono>
#include <utility>
#include <vector>

#include "api/contract/status_macros.h"
#include "server/base/config/url.h"
#include "server/base/net/ip_address.h"
#include "server/base/net/look_up.h"
#include "server/base/net/public_key.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

using Progress = ByteStream::Progress;

constexpr size_t kAnswerBytesMax = 4 << 20;

// Waits until the socket is ready for `events`. Returns false at the deadline.
bool AwaitSocket(int fd, short events, MonotonicTime deadline) {  // NOLINT: poll's type
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - SteadyNow()).count();
  pollfd ready{.fd = fd, .events = events};
  return left > 0 && poll(&ready, 1, static_cast<int>(left)) == 1;
}

absl::Status Late() { return absl::UnavailableError("timed out waiting for an answer"); }

absl::StatusOr<OwnedFd> DialOne(const SocketAddress& address, MonotonicTime deadline) {
  REGENT_ASSIGN_OR_RETURN(OwnedFd fd, BeginConnect(address));
  if (!AwaitSocket(fd.get(), POLLOUT, deadline)) return Late();
  if (const int error = ConnectError(fd.get()); error != 0) {
    return absl::UnavailableError("dial " + ToText(address) + ": " + SystemError(error));
  }
  return fd;
}

// The addresses of a name share the time.
absl::StatusOr<OwnedFd> DialAny(SocketAddress address, MonotonicTime deadline) {
  if (address.is_unix || address.host == "localhost" || IsIpAddress(address.host)) return DialOne(address, deadline);
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> found, LookUp(address.host));
  absl::StatusOr<OwnedFd> fd = Late();
  for (size_t i = 0; i < found.size() && !fd.ok(); ++i) {
    address.host = found[i];
    fd = DialOne(address, SteadyNow() + (deadline - SteadyNow()) / static_cast<int64_t>(found.size() - i));
  }
  return fd;
}

}  // namespace

BlockingConnection::BlockingConnection(ByteStream stream) : stream_(std::move(stream)), reader_(kAnswerBytesMax) {}

absl::StatusOr<BlockingConnection> BlockingConnection::Open(const PeerUrl& url, const std::optional<TlsOptions>& tls,
                                                            MonotonicTime deadline) {
  REGENT_ASSIGN_OR_RETURN(OwnedFd fd, DialAny(url.address, deadline));
  SslHandle ssl;
  if (url.secure) {
    if (!tls.has_value()) return absl::UnavailableError("the URL requires TLS, but this member has no certificate");
    REGENT_ASSIGN_OR_RETURN(ssl, NewClientTls(*tls, url.address.host));
  }
  ByteStream stream(std::move(fd), std::move(ssl));
  for (Progress progress = stream.Handshake(); progress != Progress::kDone; progress = stream.Handshake()) {
    if (progress != Progress::kWait) return absl::UnavailableError("TLS: " + stream.error());
    if (!AwaitSocket(stream.fd(), POLLIN, deadline)) return Late();
  }
  return BlockingConnection(std::move(stream));
}

std::string BlockingConnection::key() const { return PublicKeyDigest(stream_); }

std::string BlockingConnection::remote_host() const {
  return ParseUrl("https://" + PeerText(stream_.fd())).value_or(Url()).host;
}

// Requests are small and the first bytes of the connection, so the socket's buffer has space for them.
absl::Status BlockingConnection::Send(std::string_view frames) {
  if (stream_.Write(frames).bytes == frames.size()) return absl::OkStatus();
  return absl::UnavailableError("the request could not be sent");
}

absl::StatusOr<Frame> BlockingConnection::Receive(MonotonicTime deadline) {
  while (true) {
    if (reader_.unread().starts_with("HTTP/")) {
      return absl::UnavailableError(
          "the answer is HTTP, so it is etcd or a port for clients. Regent and etcd cannot be members of one cluster");
    }
    REGENT_ASSIGN_OR_RETURN(const std::optional<Frame> frame, reader_.Next());
    if (frame.has_value()) return *frame;
    const ByteStream::Moved moved = stream_.Read(reader_.Room());
    if (moved.progress == Progress::kWait) {
      if (!AwaitSocket(stream_.fd(), POLLIN, deadline)) return Late();
      continue;
    }
    if (moved.progress != Progress::kDone)
      return absl::UnavailableError("the member closed the connection without an answer");
    reader_.Filled(moved.bytes);
  }
}

}  // namespace regent::server
