// The server's side of a WebSocket (RFC 6455), over which clients such as browsers use the streaming calls of the JSON
// gateway. The class does no I/O: the connection passes in the received bytes, and takes out the bytes to send.
//
// Boost.Beast does the framing. It answers pings and close frames, and answers a violation of the protocol with a close
// frame. There is no compression. A message is passed on while it arrives, so its size needs no limit here.
//
// Threads: only the thread that called Accept. Another thread may destroy the WebSocket after that thread has ended.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

class WebSocket {
 public:
  // Creates a WebSocket whose output begins with the response "101 Switching Protocols". `key` is the request's
  // Sec-WebSocket-Key, and `protocol` is the chosen subprotocol, if any.
  static absl::StatusOr<std::unique_ptr<WebSocket>> Accept(std::string_view key, std::string_view protocol);
  virtual ~WebSocket() = default;

  // Returns the data of the text and binary messages in `bytes`, with a line feed after the end of each message.
  virtual std::string Receive(std::string_view bytes) = 0;
  // Adds one text message to the output, unless the WebSocket is closed.
  virtual void Send(std::string_view text) = 0;

  // Takes the bytes to send to the client. Receive also adds output, such as pongs, so stop calling Receive while the
  // client does not read.
  virtual std::string TakeOutput() = 0;
  virtual size_t output_bytes() const = 0;

  // Whether the WebSocket has ended. Send the remaining output, and then close the connection.
  virtual bool is_closed() const = 0;
  // How the client has violated the protocol; empty if it has not.
  virtual std::string violation() const = 0;
};

}  // namespace regent::server
