#include "server/transport/http/http_receiver.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "api/contract/free_memory.h"

namespace regent::server {
namespace {

constexpr size_t kKeptBufferBytesMax = 16 * 1024;  // memory that an empty buffer keeps for the next request

}  // namespace

HttpReceiver::State HttpReceiver::Advance() {
  if (refused_.has_value()) return State::kRefused;
  if (!head_.has_value()) {
    if (buffer_.empty()) return State::kIdle;
    if (const State state = ReceiveHead(); state != State::kComplete) return state;
  }
  return head_->request.has_open_body ? State::kComplete : ReceiveBody();
}

HttpRequest HttpReceiver::Take() {
  HttpRequest request = std::move(head_->request);
  if (request.has_open_body) open_body_ = OpenBody{.is_chunked = head_->is_chunked, .bytes_left = head_->body_bytes};
  head_.reset();
  chunks_ = HttpChunks();
  return request;
}

HttpReceiver::State HttpReceiver::ReadOpenBody(std::string& data) {
  State state = State::kIncomplete;
  if (open_body_->is_chunked) {
    state = ReceiveChunks(SIZE_MAX, data);
  } else {
    const size_t size_bytes = std::min(buffer_.size(), open_body_->bytes_left);
    data.append(buffer_, 0, size_bytes);
    Consume(size_bytes);
    open_body_->bytes_left -= size_bytes;
    if (open_body_->bytes_left == 0) state = State::kComplete;
  }
  if (state == State::kComplete) {
    open_body_.reset();
    chunks_ = HttpChunks();
  }
  return state;
}

std::string HttpReceiver::TakeUnparsed() { return std::exchange(buffer_, {}); }

bool HttpReceiver::TakeExpectsContinue() {
  return head_.has_value() && std::exchange(head_->expects_continue, false) && buffer_.empty();
}

size_t HttpReceiver::expected_bytes() const {
  if (!head_.has_value()) return 0;
  return head_->is_chunked ? limits_.body_bytes_max : head_->body_bytes;
}

void HttpReceiver::Reserve(size_t spare_bytes) {
  if (head_.has_value() && !head_->is_chunked) buffer_.reserve(head_->body_bytes + spare_bytes);
}

HttpReceiver::State HttpReceiver::Refuse(int status, std::string_view why) {
  FreeMemory(buffer_);
  head_.reset();
  refused_ = HttpRefused{status, why};
  return State::kRefused;
}

// Finds the empty line that ends the headers. Ignores empty lines before the request line.
HttpReceiver::State HttpReceiver::ReceiveHead() {
  if (scanned_ == 0) {
    Consume(std::min(buffer_.find_first_not_of("\r\n"), buffer_.size()));
    if (buffer_.empty()) return State::kIdle;
    if (std::isalpha(static_cast<unsigned char>(buffer_[0])) == 0) return Refuse(400, "not an HTTP request");
  }
  for (bool ended = false; !ended;) {
    const size_t end = buffer_.find('\n', scanned_);
    if (std::min(end, buffer_.size()) > limits_.head_bytes_max) return Refuse(431, "the headers are too large");
    if (end == std::string::npos) {
      scanned_ = buffer_.size();
      return State::kIncomplete;
    }
    const size_t line_size = end - line_begin_;
    ended = line_size == 0 || (line_size == 1 && buffer_[line_begin_] == '\r');
    scanned_ = line_begin_ = end + 1;
  }
  const size_t size_bytes = line_begin_;
  std::variant<HttpHead, HttpRefused> parsed = ParseHttpHead(std::string_view(buffer_).substr(0, size_bytes), limits_);
  if (const auto* refused = std::get_if<HttpRefused>(&parsed)) return Refuse(refused->status, refused->why);
  head_ = std::get<HttpHead>(std::move(parsed));
  Consume(size_bytes);
  return State::kComplete;
}

HttpReceiver::State HttpReceiver::ReceiveBody() {
  std::string& body = head_->request.body;
  if (!head_->is_chunked) {
    if (buffer_.size() < head_->body_bytes) return State::kIncomplete;
    if (buffer_.size() == head_->body_bytes) {
      body = std::exchange(buffer_, {});
    } else {
      body = buffer_.substr(0, head_->body_bytes);
      Consume(head_->body_bytes);
    }
    return State::kComplete;
  }
  return ReceiveChunks(limits_.body_bytes_max, body);
}

HttpReceiver::State HttpReceiver::ReceiveChunks(size_t body_bytes_max, std::string& body) {
  size_t used = 0;
  const HttpChunks::State state = chunks_.Decode(buffer_, body_bytes_max, body, used);
  Consume(used);
  switch (state) {
    case HttpChunks::State::kIncomplete:
      return State::kIncomplete;
    case HttpChunks::State::kComplete:
      return State::kComplete;
    case HttpChunks::State::kMalformed:
      return Refuse(400, "malformed chunked body");
    case HttpChunks::State::kTooLarge:
      return Refuse(413, "the body is too large");
  }
  return State::kRefused;
}

void HttpReceiver::Consume(size_t size_bytes) {
  if (size_bytes == buffer_.size() && buffer_.capacity() > kKeptBufferBytesMax) {
    FreeMemory(buffer_);
  } else {
    buffer_.erase(0, size_bytes);
  }
  line_begin_ = scanned_ = 0;
}

}  // namespace regent::server
