// The server's side of a WebSocket (RFC 6455), without I/O: bytes in, bytes out. Boost.Beast does the framing. It answers
// pings and close frames, and a violation of the protocol with a close frame. There is no compression.
//
// A message is passed on while it arrives, so its size needs no limit here.
//
// Threads: the one that called Accept. Another may destroy the WebSocket after that thread has ended.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

class WebSocket {
 public:
  // The output begins with the response "101 Switching Protocols". `key` is the request's Sec-WebSocket-Key, and
  // `protocol` the chosen subprotocol, if any.
  static absl::StatusOr<std::unique_ptr<WebSocket>> Accept(std::string_view key, std::string_view protocol);
  virtual ~WebSocket() = default;

  // Returns the data of the text and binary messages in `bytes`, with a line feed after the end of each message.
  virtual std::string Receive(std::string_view bytes) = 0;
  // Adds one text message to the output, unless the WebSocket is closed.
  virtual void Send(std::string_view text) = 0;

  // The bytes for the client. Receive adds some, too, so stop calling it while the client does not read.
  virtual std::string TakeOutput() = 0;
  virtual size_t output_bytes() const = 0;

  // The connection must be closed after the output.
  virtual bool is_closed() const = 0;
  // How the client has violated the protocol; empty if it has not.
  virtual std::string violation() const = 0;
};

}  // namespace regent::server
