// Receives the requests of one connection, one after the other.
//
// Usage: Append received bytes, then call Advance. Its result says what to do next:
//   kIdle, kIncomplete   append more bytes
//   kComplete            Take the request, then call Advance again
//   kRefused             respond with refused() and close the connection
//
// A request with an open body is complete after its headers. After Take, call ReadOpenBody instead of Advance, until that
// returns kComplete.
//
// Every byte is scanned only once, no matter how small the portions are that arrive.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/transport/http/http_chunks.h"
#include "server/transport/http/http_message.h"

namespace regent::server {

class HttpReceiver {
 public:
  enum class State { kIdle, kIncomplete, kComplete, kRefused };

  explicit HttpReceiver(const HttpLimits& limits) : limits_(limits) {}

  void Append(std::string_view bytes) { buffer_.append(bytes); }
  State Advance();

  HttpRequest Take();  // REQUIRES: kComplete
  const HttpRefused& refused() const { return *refused_; }

  // Appends the data that has arrived to `data`. Never returns kIdle. REQUIRES: has_open_body()
  State ReadOpenBody(std::string& data);
  bool has_open_body() const { return open_body_.has_value(); }

  // Returns the bytes after the last request, when the connection changes to another protocol.
  std::string TakeUnparsed();

  // Returns true once if the client waits for "100 Continue" and has not sent any of the body yet.
  bool TakeExpectsContinue();

  // Ends the incomplete request. Returns kRefused.
  State Refuse(int status, std::string_view why);

  size_t held_bytes() const { return buffer_.size() + (head_.has_value() ? head_->request.body.size() : 0); }
  // The most that the incomplete body may have; 0 while the headers are incomplete.
  size_t expected_bytes() const;
  // Allocates for the whole body, and for `spare_bytes` of the next request.
  void Reserve(size_t spare_bytes);

 private:
  struct OpenBody {
    bool is_chunked = false;
    size_t bytes_left = 0;  // if not chunked
  };

  State ReceiveHead();
  State ReceiveBody();
  State ReceiveChunks(size_t body_bytes_max, std::string& body);
  void Consume(size_t size_bytes);

  const HttpLimits limits_;
  std::string buffer_;     // bytes not parsed yet; at most a request's limits plus one read
  size_t line_begin_ = 0;  // where the last line of the headers begins
  size_t scanned_ = 0;     // bytes already searched for the end of that line
  std::optional<HttpHead> head_;
  std::optional<OpenBody> open_body_;
  HttpChunks chunks_;
  std::optional<HttpRefused> refused_;
};

}  // namespace regent::server
