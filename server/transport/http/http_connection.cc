#include "server/transport/http/http_connection.h"

#include <glog/logging.h>

#include <array>
#include <utility>

#include "api/contract/errors.h"
#include "api/contract/free_memory.h"
#include "api/contract/hexadecimal.h"

namespace regent::server {
namespace {

constexpr size_t kHttpReadBytes = 16 * 1024;
constexpr size_t kDrainBytesMax = 1024 * 1024;  // a refused client that sends more is disconnected
constexpr size_t kBacklogBytesMax = 32 * 1024;  // of unread input, or of unsent pongs; further input waits
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

using Progress = ByteStream::Progress;

}  // namespace

HttpConnection::Phase HttpConnection::Advance() {
  if (receives_input_) ReceiveInput();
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
  if (claim_.is_admitted()) receiver_.Reserve(kHttpReadBytes);
  std::array<char, kHttpReadBytes> buffer;
  const ByteStream::Moved got = stream_.Read(buffer);
  if (got.progress == Progress::kWait) return false;
  if (got.progress != Progress::kDone) {
    phase_ = Phase::kClosed;
    return false;
  }
  receiver_.Append({buffer.data(), got.bytes});
  return true;
}

// Returns true if the phase has changed to answering, sending or closed.
bool HttpConnection::ParseReceived() {
  const HttpReceiver::State parsed = receiver_.Advance();
  const bool expects_continue = receiver_.TakeExpectsContinue();
  const HttpReceiver::State state = CountReceived(parsed);
  const bool awaits_body = state == HttpReceiver::State::kIncomplete || receiver_.has_open_body();
  // The socket does not accept these few bytes only if the client has not read earlier responses.
  if (expects_continue && awaits_body && stream_.Write(kContinue).progress != Progress::kDone) {
    phase_ = Phase::kClosed;
    return true;
  }
  switch (state) {
    case HttpReceiver::State::kIdle:
      phase_ = Phase::kIdle;
      return false;
    case HttpReceiver::State::kIncomplete:
      phase_ = Phase::kReceiving;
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
    if (fits && claim_.must_ask()) claim_.Ask(wake_);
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
  if (!request_.has_open_body) return;
  receives_input_ = true;
  PassBody("");  // the part that arrived with the headers
  wake_();
}

// Reads only once in a turn, so that a client that sends without pause cannot hold up other connections.
void HttpConnection::ReceiveInput() {
  const size_t unread_bytes = channel_->unread_bytes();
  if (!claim_.OnComplete(unread_bytes))
    return RefuseInput(ClientRefusal::kTooMuchMemory, kRequestMemoryUsedUp, api::ErrTooManyRequests());
  if (unread_bytes >= kBacklogBytesMax || UnsentFrameBytes() >= kBacklogBytesMax) return;
  std::array<char, kHttpReadBytes> buffer;
  const ByteStream::Moved got = stream_.Read(buffer);
  if (got.progress == Progress::kWait) return;
  if (got.progress != Progress::kDone) {
    phase_ = Phase::kClosed;
    return;
  }
  const std::string_view bytes(buffer.data(), got.bytes);
  web_socket_ == nullptr ? PassBody(bytes) : PassFrames(bytes);
  wake_();
}

void HttpConnection::PassBody(std::string_view bytes) {
  receiver_.Append(bytes);
  std::string data;
  const HttpReceiver::State state = receiver_.ReadOpenBody(data);
  if (state == HttpReceiver::State::kComplete) {
    channel_->AddInput(data, absl::OkStatus());
    return StopInput();
  }
  channel_->AddInput(data);
  if (state != HttpReceiver::State::kRefused) return;
  const std::string why(receiver_.refused().why);
  RefuseInput(ClientRefusal::kHttpRequest, why, absl::InvalidArgumentError(why));
}

void HttpConnection::PassFrames(std::string_view bytes) {
  channel_->AddInput(web_socket_->Receive(bytes));
  if (!web_socket_->is_closed()) return;
  const std::string violation = web_socket_->violation();
  if (!violation.empty()) refusals_.Add(ClientRefusal::kHttpRequest, violation, PeerText(fd()));
  StopInput();
  channel_.Close();
}

// The handler reports `status` to the client.
void HttpConnection::RefuseInput(ClientRefusal reason, std::string_view why, absl::Status status) {
  refusals_.Add(reason, why, PeerText(fd()));
  channel_->AddInput("", std::move(status));
  StopInput();
}

void HttpConnection::StopInput() {
  receives_input_ = false;
  claim_ = RequestMemory::Claim(*memory_);
}

void HttpConnection::OnHangUp() {
  has_hung_up_ = true;
  channel_.Close();
}

void HttpConnection::OnServerStop() {
  if (!is_streaming_) return;
  request_.keep_alive = false;
  channel_->OnServerStop();
  Advance();
}

void HttpConnection::Answer(const HttpResponse& response) {
  CHECK(phase_ == Phase::kAnswering) << static_cast<int>(phase_);
  response.status == kSwitchingProtocols ? StartWebSocket(response) : StartSending(response);
}

void HttpConnection::StartWebSocket(const HttpResponse& response) {
  request_.keep_alive = false;
  absl::StatusOr<std::unique_ptr<WebSocket>> accepted =
      WebSocket::Accept(request_.Header("sec-websocket-key").value_or(""), response.subprotocol);
  if (!accepted.ok()) return StartSending(HttpResponse::Text(503, std::string(accepted.status().message())));
  web_socket_ = *std::move(accepted);
  phase_ = Phase::kStreaming;
  receives_input_ = true;
  PassFrames(receiver_.TakeUnparsed());
}

void HttpConnection::StartSending(const HttpResponse& response) {
  is_streaming_ = response.is_streamed;
  if (is_streaming_ && request_.is_1_0) request_.keep_alive = false;
  if (!is_streaming_ && receiver_.has_open_body()) request_.keep_alive = false;
  unsent_ = EncodeHttpResponse(response, request_);
  ForgetBody();
  unsent_offset_ = 0;
  phase_ = Phase::kSending;
}

bool HttpConnection::TakeStreamed() {
  if (has_hung_up_) phase_ = Phase::kClosed;
  const HttpChannel::Output output = channel_->Take();
  if (has_hung_up_) return false;
  web_socket_ == nullptr ? EncodeChunks(output) : EncodeFrames(output);
  if (unsent_.empty() && is_streaming_) return false;
  unsent_offset_ = 0;
  phase_ = Phase::kSending;
  return true;
}

void HttpConnection::EncodeChunks(const HttpChannel::Output& output) {
  for (const std::string& piece : output.pieces) {
    if (!request_.is_1_0) unsent_.append(Hexadecimal(piece.size())).append("\r\n");
    unsent_.append(piece).append(request_.is_1_0 ? "" : "\r\n");
  }
  if (output.is_last && !request_.is_1_0) unsent_ += "0\r\n\r\n";
  is_streaming_ = !output.is_last;
}

// Like etcd, the server ends a WebSocket without a close frame.
void HttpConnection::EncodeFrames(const HttpChannel::Output& output) {
  if (UnsentFrameBytes() >= kBacklogBytesMax) wake_();  // the input has waited for this
  for (std::string_view piece : output.pieces) {
    if (piece.ends_with('\n')) piece.remove_suffix(1);
    web_socket_->Send(piece);
  }
  unsent_ = web_socket_->TakeOutput();
  is_streaming_ = !output.is_last && !web_socket_->is_closed();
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
  StopInput();
  if (request_.keep_alive && !receiver_.has_open_body()) {
    phase_ = Phase::kIdle;
    return true;
  }
  // Closing the socket with unread data would reset the connection, and the client could lose the response.
  stream_.EndWriting();
  phase_ = Phase::kClosing;
  return true;
}

bool HttpConnection::Drain() {
  std::array<char, kHttpReadBytes> buffer;
  const ByteStream::Moved got = stream_.Read(buffer);
  drained_bytes_ += got.bytes;
  if (got.progress == Progress::kWait) return false;
  if (got.progress != Progress::kDone || drained_bytes_ > kDrainBytesMax) phase_ = Phase::kClosed;
  return phase_ == Phase::kClosing;
}

}  // namespace regent::server
