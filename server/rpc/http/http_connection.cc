#include "server/rpc/http/http_connection.h"

#include <glog/logging.h>

#include <array>
#include <utility>

#include "api/contract/free_memory.h"
#include "api/contract/hexadecimal.h"

namespace regent::server {
namespace {

constexpr size_t kReadBytes = 16 * 1024;
constexpr size_t kDrainBytesMax = 1024 * 1024;  // a refused client that sends more is disconnected
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

using Progress = ByteStream::Progress;

}  // namespace

HttpConnection::Phase HttpConnection::Advance() {
  bool more = true;
  while (more) {
    switch (phase_) {
      case Phase::kIdle:
      case Phase::kReceiving:
        more = Receive();
        break;
      case Phase::kSending:
        more = SendSome();
        break;
      case Phase::kStreaming:
        more = TakeStreamed();
        break;
      case Phase::kClosing:
        more = Drain();
        break;
      case Phase::kAnswering:  // further data stays in the socket's buffer
      case Phase::kClosed:
        more = false;
        break;
    }
  }
  return phase_;
}

bool HttpConnection::Receive() {
  if (ParseReceived()) return true;  // it arrived together with the previous request
  if (!claim_.may_receive()) return false;
  if (claim_.is_admitted()) receiver_.Reserve(kReadBytes);
  std::array<char, kReadBytes> buffer;
  const ByteStream::Moved got = stream_.Read(buffer);
  if (got.progress == Progress::kWait) return false;
  if (got.progress != Progress::kDone) {
    phase_ = Phase::kClosed;
    return false;
  }
  receiver_.Append({buffer.data(), got.bytes});
  return true;
}

// Returns true if the phase has changed to answering or sending.
bool HttpConnection::ParseReceived() {
  switch (CountReceived(receiver_.Advance())) {
    case HttpReceiver::State::kIdle:
      phase_ = Phase::kIdle;
      return false;
    case HttpReceiver::State::kIncomplete:
      phase_ = Phase::kReceiving;
      // The socket does not accept these few bytes only if the client has not read earlier responses.
      if (receiver_.TakeExpectsContinue() && stream_.Write(kContinue).progress != Progress::kDone) {
        phase_ = Phase::kClosed;
      }
      return false;
    case HttpReceiver::State::kComplete:
      request_.is_secure = stream_.ssl() != nullptr;
      request_.certificate_name = certificate_name_;
      phase_ = Phase::kAnswering;
      return true;
    case HttpReceiver::State::kRefused:
      refusals_.Add(ClientRefusal::kHttpRequest, receiver_.refused().why, PeerText(fd()));
      request_ = HttpRequest();
      request_.keep_alive = false;
      StartSending(HttpResponse::Refusal(receiver_.refused()));
      return true;
  }
  return false;
}

// Also takes a complete request into request_.
HttpReceiver::State HttpConnection::CountReceived(HttpReceiver::State state) {
  bool fits = true;
  if (state == HttpReceiver::State::kIncomplete) {
    fits = claim_.OnReceived(receiver_.held_bytes(), receiver_.expected_bytes(), RequestMemory::Siblings::kNone);
    if (fits && claim_.must_ask()) claim_.Ask(on_admitted_);
    if (fits) return state;
  }
  RequestMemory::Claim claim = std::exchange(claim_, RequestMemory::Claim(*memory_));
  if (state == HttpReceiver::State::kComplete) {
    request_ = receiver_.Take();
    fits = claim.OnComplete(request_.body.size());
    request_.memory = RequestMemory::Share(memory_, std::move(claim));
  }
  return fits ? state : receiver_.Refuse(429, kRequestMemoryUsedUp);
}

void HttpConnection::ForgetBody() {
  FreeMemory(request_.body);
  request_.memory = nullptr;
}

void HttpConnection::Attach(std::shared_ptr<HttpChannel> channel) {
  request_.channel = channel;
  channel_ = OwnedHttpChannel(std::move(channel));
  if (has_hung_up_) channel_.Close();
}

void HttpConnection::OnHangUp() {
  has_hung_up_ = true;
  channel_.Close();
}

void HttpConnection::Answer(const HttpResponse& response) {
  CHECK(phase_ == Phase::kAnswering) << static_cast<int>(phase_);
  StartSending(response);
}

void HttpConnection::StartSending(const HttpResponse& response) {
  is_streaming_ = response.is_streamed;
  if (is_streaming_ && request_.is_1_0) request_.keep_alive = false;
  unsent_ = EncodeHttpResponse(response, request_);
  ForgetBody();
  unsent_offset_ = 0;
  phase_ = Phase::kSending;
}

bool HttpConnection::TakeStreamed() {
  if (has_hung_up_) phase_ = Phase::kClosed;
  const HttpChannel::Output output = channel_->Take();
  if (has_hung_up_ || (output.pieces.empty() && !output.is_last)) return false;
  for (const std::string& piece : output.pieces) {
    if (!request_.is_1_0) unsent_.append(Hexadecimal(piece.size())).append("\r\n");
    unsent_.append(piece).append(request_.is_1_0 ? "" : "\r\n");
  }
  if (output.is_last && !request_.is_1_0) unsent_ += "0\r\n\r\n";
  is_streaming_ = !output.is_last;
  unsent_offset_ = 0;
  phase_ = Phase::kSending;
  return true;
}

bool HttpConnection::SendSome() {
  const ByteStream::Moved sent = unsent_.empty() ? ByteStream::Moved{.progress = Progress::kDone}
                                                 : stream_.Write(std::string_view(unsent_).substr(unsent_offset_));
  if (sent.progress == Progress::kWait) return false;
  if (sent.progress != Progress::kDone) {
    phase_ = Phase::kClosed;
    return false;
  }
  unsent_offset_ += sent.bytes;
  stall_.OnSent(sent.bytes);
  if (unsent_offset_ < unsent_.size()) return true;
  FreeMemory(unsent_);
  if (is_streaming_) {
    phase_ = Phase::kStreaming;
    return true;
  }
  if (request_.keep_alive) {
    phase_ = Phase::kIdle;
    return true;
  }
  // Closing the socket with unread data would reset the connection, and the client could lose the response.
  stream_.EndWriting();
  phase_ = Phase::kClosing;
  return true;
}

bool HttpConnection::Drain() {
  std::array<char, kReadBytes> buffer;
  const ByteStream::Moved got = stream_.Read(buffer);
  drained_bytes_ += got.bytes;
  if (got.progress == Progress::kWait) return false;
  if (got.progress != Progress::kDone || drained_bytes_ > kDrainBytesMax) phase_ = Phase::kClosed;
  return phase_ == Phase::kClosing;
}

}  // namespace regent::server
