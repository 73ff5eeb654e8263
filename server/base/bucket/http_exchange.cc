#include "server/base/bucket/http_exchange.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <vector>

#include "api/contract/status_macros.h"

namespace regent::server {
namespace {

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

}  // namespace

absl::Status ExchangeHttp(ByteStream& stream, std::string_view head, std::string_view body, ResponseParser& parser,
                          BucketWaiter& waiter) {
  return HttpTransfer(stream, parser, waiter).Run(head, body);
}

absl::Status ConnectionStalled() {
  return absl::UnavailableError("the connection timed out: check the server, the network and its firewalls");
}

}  // namespace regent::server
