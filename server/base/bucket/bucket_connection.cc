#include "server/base/bucket/bucket_connection.h"

#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/waiter.h"
#include "server/base/net/byte_stream.h"
#include "server/base/runtime/system_error.h"

namespace regent::server {
namespace {

// ---- HTTP exchange --------------------------------------------------------------------------------------------------

// Sends one HTTP request over an open connection and reads the response, for the S3 client. Blocks.
//
// The exchange reads while it sends, because a server may refuse a request before it has received the body.
//
// A large object on a slow link can take any time, so there is no overall deadline. Instead, the exchange must keep up
// a rate of 100 bytes a second, and fails once it has fallen behind that rate by BucketWaiter::stall_max. Bytes that
// leave the socket's send buffer count as progress, because a slow link needs minutes to empty that buffer.

// Returns the error (Unavailable) for any step of a connection that times out.
absl::Status ConnectionStalled();

constexpr size_t kReadBytesMax = 32 << 10;  // a restore has many connections
constexpr Duration kTimeoutPerByte = std::chrono::milliseconds(10);

class HttpTransfer {
 public:
  HttpTransfer(ByteStream& stream, ResponseParser& parser, BucketWaiter& waiter)
      : stream_(stream),
        parser_(parser),
        waiter_(waiter),
        buffer_(std::min(waiter.piece_bytes(), kReadBytesMax)),
        timeout_(waiter.stall_max()) {}

  absl::Status Run(std::string_view head, std::string_view body) {
    while (!parser_.is_done()) {
      std::string_view& unsent = head.empty() ? body : head;
      const size_t sent = Send(unsent);
      unsent.remove_prefix(sent);
      REGENT_ASSIGN_OR_RETURN(const size_t received, Receive());
      Credit(static_cast<int64_t>(sent + received));
      REGENT_RETURN_IF_ERROR(waiter_.Advance(sent + received));
      if (sent + received == 0 && !parser_.is_done()) REGENT_RETURN_IF_ERROR(Wait(unsent));
    }
    BucketResponse& response = parser_.response();
    if (response.date) *response.date += (SteadyNow() - header_at_) / std::chrono::seconds(1);
    if (head.empty() && body.empty()) return absl::OkStatus();
    response.keeps_alive = false;
    if (!response.is_success()) return absl::OkStatus();
    return absl::UnavailableError("the server reported success before it had the whole request: check the endpoint");
  }

 private:
  using Progress = ByteStream::Progress;

  // After a failure, a response may still wait to be read.
  size_t Send(std::string_view unsent) {
    if (unsent.empty() || !can_send_) return 0;
    const ByteStream::Moved moved = stream_.Write(unsent.substr(0, waiter_.piece_bytes()));
    can_send_ = moved.progress == Progress::kDone || moved.progress == Progress::kWait;
    return moved.bytes;
  }

  absl::StatusOr<size_t> Receive() {
    const ByteStream::Moved moved = stream_.Read(buffer_);
    if (parser_.response().status == 0) header_at_ = SteadyNow();
    if (moved.progress == Progress::kFailed) return absl::UnavailableError("the connection failed: " + stream_.error());
    if (moved.progress == Progress::kClosed) REGENT_RETURN_IF_ERROR(parser_.FeedEnd());
    if (moved.progress == Progress::kDone) REGENT_RETURN_IF_ERROR(parser_.Feed({buffer_.data(), moved.bytes}));
    return moved.bytes;
  }

  absl::Status Wait(std::string_view unsent) {
    if (timeout_ <= Duration::zero()) return ConnectionStalled();
    pollfd wanted{.fd = stream_.fd(), .events = POLLIN};
    if (!unsent.empty() && can_send_) wanted.events |= POLLOUT;
    const int queued = UnacknowledgedBytes();
    const MonotonicTime start = SteadyNow();
    REGENT_RETURN_IF_ERROR(waiter_.Await(wanted, waiter_.stall_max() / 30).status());
    timeout_ -= SteadyNow() - start;
    Credit(std::max(queued - UnacknowledgedBytes(), 0));
    return absl::OkStatus();
  }

  int UnacknowledgedBytes() const {
    int bytes = 0;
    return ioctl(stream_.fd(), SIOCOUTQ, &bytes) == 0 ? bytes : 0;
  }

  void Credit(int64_t bytes) { timeout_ = std::min<Duration>(timeout_ + bytes * kTimeoutPerByte, waiter_.stall_max()); }

  ByteStream& stream_;
  ResponseParser& parser_;
  BucketWaiter& waiter_;
  std::vector<char> buffer_;
  Duration timeout_;
  MonotonicTime header_at_;
  bool can_send_ = true;
};

// Sends `head` (the request line and the headers) and `body`, and feeds the response to `parser`. After OK, the parser
// holds the complete response, whose date has been advanced by the time that its body took to arrive.
absl::Status ExchangeHttp(ByteStream& stream, std::string_view head, std::string_view body, ResponseParser& parser,
                          BucketWaiter& waiter) {
  return HttpTransfer(stream, parser, waiter).Run(head, body);
}

absl::Status ConnectionStalled() {
  return absl::UnavailableError("the connection timed out: check the server, the network and its firewalls");
}

// ---- bucket connection ----------------------------------------------------------------------------------------------

// Routers forget idle connections without telling either side.
constexpr Duration kIdleConnectionMax = std::chrono::seconds(100);
// The kernel repeats an unanswered SYN less and less often, so a new attempt notices the end of an outage sooner.
constexpr Duration kDialTimeoutMax = std::chrono::seconds(10);

// Alternates between IPv6 and IPv4, so that a broken family costs one attempt (RFC 8305, section 4).
void InterleaveFamilies(std::vector<std::string>& addresses) {
  for (auto next = addresses.begin() + 1; next != addresses.end(); ++next) {
    const bool was_ipv6 = absl::StrContains(*(next - 1), ':');
    const auto other = std::find_if(next, addresses.end(),
                                    [&](const std::string& one) { return absl::StrContains(one, ':') != was_ipv6; });
    if (other != addresses.end()) std::rotate(next, other, other + 1);
  }
}

// Names no IP address, because those of a provider change with each lookup.
absl::Status DialFailure(const std::string& cause) {
  return absl::UnavailableError(cause + ": check the host, the port and the network");
}

}  // namespace

absl::StatusOr<BucketResponse> BucketConnection::Send(std::string_view head, std::string_view body,
                                                      size_t response_bytes_max) {
  REGENT_RETURN_IF_ERROR(waiter_.Advance(0));
  addresses_.Refresh(SteadyNow());
  ResponseParser parser(response_bytes_max);
  absl::Status sent;
  if (IsReusable()) sent = ExchangeHttp(*stream_, head, body, parser, waiter_);
  // A timeout is left to the retry policy, which gives the next attempt more time.
  if (!parser.has_begun() && sent != ConnectionStalled() && !absl::IsCancelled(sent)) {
    stream_.reset();
    REGENT_ASSIGN_OR_RETURN(stream_, Open());
    sent = ExchangeHttp(*stream_, head, body, parser, waiter_);
  }
  if (sent.ok() && origin_.has_tls) tls_.KeepSession(stream_->ssl());
  if (!sent.ok()) Abort();
  if (!parser.response().keeps_alive) stream_.reset();
  used_at_ = SteadyNow();
  has_answered_ |= sent.ok();
  if (absl::IsUnavailable(sent) && !parser.has_begun() && !origin_.has_tls && !has_answered_) {
    return absl::UnavailableError(
        absl::StrCat(sent.message(), "; if the server uses TLS, begin the endpoint with https://"));
  }
  REGENT_RETURN_IF_ERROR(sent);
  return std::move(parser.response());
}

// After a plain close, the kernel would go on sending its buffer, which can fill a slow uplink for minutes.
void BucketConnection::Abort() {
  const linger discard{.l_onoff = 1, .l_linger = 0};
  setsockopt(stream_->fd(), SOL_SOCKET, SO_LINGER, &discard, sizeof discard);
  stream_.reset();
}

bool BucketConnection::IsReusable() {
  char byte = 0;
  return stream_ != nullptr && SteadyNow() - used_at_ < kIdleConnectionMax &&
         stream_->Read({&byte, 1}).progress == ByteStream::Progress::kWait;
}

absl::StatusOr<std::unique_ptr<ByteStream>> BucketConnection::Open() {
  absl::StatusOr<OwnedFd> socket = proxy_ ? OpenTunnel(*proxy_) : Dial(origin_);
  if (!socket.ok()) {
    if (!proxy_) return socket.status();
    return absl::Status(socket.status().code(),
                        absl::StrCat("proxy ", proxy_->HostAndPort(), ": ", socket.status().message()));
  }
  if (!origin_.has_tls) return std::make_unique<ByteStream>(*std::move(socket));
  REGENT_ASSIGN_OR_RETURN(SslHandle ssl, tls_.NewConnection());
  auto stream = std::make_unique<ByteStream>(*std::move(socket), std::move(ssl));
  REGENT_RETURN_IF_ERROR(Handshake(*stream));
  return stream;
}

absl::StatusOr<OwnedFd> BucketConnection::OpenTunnel(const HttpOrigin& proxy) {
  REGENT_ASSIGN_OR_RETURN(OwnedFd socket, Dial(proxy));
  std::string head = "CONNECT " + origin_.HostAndPort() + " HTTP/1.1\r\nHost: " + origin_.HostAndPort() + "\r\n";
  if (!proxy.user_and_password.empty())
    head += "Proxy-Authorization: Basic " + absl::Base64Escape(proxy.user_and_password) + "\r\n";
  ByteStream plain(OwnedFd(fcntl(socket.get(), F_DUPFD_CLOEXEC, 0)));
  ResponseParser parser(std::nullopt);
  REGENT_RETURN_IF_ERROR(ExchangeHttp(plain, head + "\r\n", "", parser, waiter_));
  if (parser.response().is_success()) return socket;
  const unsigned status = parser.response().status;
  if (status == 407)
    return absl::PermissionDeniedError(
        "the user or password is missing or wrong: give the proxy as http://USER:PASSWORD@HOST:PORT");
  if (status >= 500) return absl::UnavailableError(absl::StrCat("it cannot reach the endpoint (HTTP ", status, ")"));
  return absl::PermissionDeniedError(
      absl::StrCat("it refuses the tunnel (HTTP ", status, "): allow CONNECT to ", origin_.HostAndPort()));
}

absl::StatusOr<OwnedFd> BucketConnection::Dial(const HttpOrigin& target) {
  KnownAddresses::Addresses addresses = addresses_.Get(waiter_, SteadyNow());
  if (absl::IsUnavailable(addresses.status())) return DialFailure(std::string(addresses.status().message()));
  REGENT_RETURN_IF_ERROR(addresses.status());
  InterleaveFamilies(*addresses);
  absl::StatusOr<OwnedFd> socket;
  // An even number, so that the reported failure always comes from the same family.
  constexpr size_t kAttemptsMax = 4;
  for (size_t attempts = std::min(addresses->size(), kAttemptsMax); attempts > 0; --attempts, ++failed_dials_) {
    socket = DialAddress({.host = (*addresses)[failed_dials_ % addresses->size()], .port = target.port},
                         std::min(waiter_.stall_max() / (attempts > 1 ? 3 : 1), kDialTimeoutMax));
    if (!absl::IsUnavailable(socket.status())) break;
  }
  return socket;
}

absl::StatusOr<OwnedFd> BucketConnection::DialAddress(const SocketAddress& address, Duration timeout) {
  absl::StatusOr<OwnedFd> socket = BeginConnect(address);
  if (!socket.ok()) {
    const std::string message(socket.status().message());
    return DialFailure(message.substr(message.rfind(": ") + 2));
  }
  REGENT_ASSIGN_OR_RETURN(const bool has_ended, waiter_.Await({.fd = socket->get(), .events = POLLOUT}, timeout));
  if (!has_ended) return ConnectionStalled();
  if (const int error = ConnectError(socket->get()); error != 0) return DialFailure(SystemError(error));
  const int on = 1;
  setsockopt(socket->get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return socket;
}

absl::Status BucketConnection::Handshake(ByteStream& stream) {
  const MonotonicTime deadline = SteadyNow() + waiter_.stall_max();
  while (true) {
    const ByteStream::Progress progress = stream.Handshake();
    if (progress == ByteStream::Progress::kDone) return absl::OkStatus();
    if (progress != ByteStream::Progress::kWait) return tls_.HandshakeFailure(stream);
    pollfd wanted{.fd = stream.fd(), .events = POLLIN};
    if (SSL_want_write(stream.ssl())) wanted.events = POLLOUT;
    REGENT_ASSIGN_OR_RETURN(const bool is_ready, waiter_.Await(wanted, deadline - SteadyNow()));
    if (!is_ready) return ConnectionStalled();
  }
}

}  // namespace regent::server
