// A thread-safe, two-way pipe between the handler of one HTTP request and the request's connection, for streaming calls
// such as a watch through the JSON gateway.
//
//   * Output: the handler writes the body of a response that is produced while it is sent (HttpResponse::is_streamed).
//   * Input: the handler reads an *open* request body, which still arrives while the handler runs, or the messages of a
//     WebSocket, with a line feed after each.
//   * The handler learns that the client has disconnected.
//
// Threads: any. No callback runs under the mutex.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/runtime/mutex.h"
#include "server/base/runtime/response_memory.h"

namespace regent::server {

class HttpChannel {
 public:
  // Unsent output counts in `memory`. `on_output` wakes the connection: it runs when Take has something new, and when
  // the handler has read input.
  HttpChannel(std::shared_ptr<ResponseMemory> memory, std::function<void()> on_output)
      : memory_(std::move(memory)), on_output_(std::move(on_output)) {}

  // The handler's side.
  // `on_change` wakes the handler: it runs after Take and Close, when Read has something new, and at once if the
  // channel is closed already. The callback is kept until End or Close.
  void Listen(std::function<void()> on_change);
  // Appends a piece to the response body. HTTP/1.1 sends the piece as one chunk, and a WebSocket as one message without
  // a final line feed. REQUIRES: `piece` is not empty.
  void Write(std::string piece);
  void End();  // completes the response body
  // Sets the last piece of the body for the case that the server stops before End. Without such a piece, the body is
  // cut off.
  void SetPieceAtStop(std::string piece);
  size_t unsent_bytes() const;  // written, but not yet taken by the connection
  bool is_closed() const;       // the connection has closed the channel, so output is discarded
  struct Input {
    std::string bytes;
    std::optional<absl::Status> end;  // set if the input ends after `bytes`; an error if the rest was refused
  };
  Input Read();  // takes the input that has arrived

  // The connection's side. The connection calls Take only when it has sent most of the previous pieces.
  struct Output {
    std::vector<std::string> pieces;
    bool is_last = false;
  };
  Output Take();
  void Close();         // the client has disconnected, or the connection is done with the request
  void OnServerStop();  // ends the output with the piece of SetPieceAtStop, if there is one
  // Passes input to the handler. For back-pressure, the connection stops receiving while unread_bytes is high.
  void AddInput(std::string_view bytes, std::optional<absl::Status> end = std::nullopt);
  size_t unread_bytes() const;

 private:
  const std::shared_ptr<ResponseMemory> memory_;
  const std::function<void()> on_output_;
  mutable Mutex mutex_;
  std::function<void()> on_change_ ABSL_GUARDED_BY(mutex_);
  Input input_ ABSL_GUARDED_BY(mutex_);
  Output output_ ABSL_GUARDED_BY(mutex_);
  std::string piece_at_stop_ ABSL_GUARDED_BY(mutex_);
  ResponseMemory::Share unsent_ ABSL_GUARDED_BY(mutex_){*memory_, 0};
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

// The connection's reference to a channel. Its destructor closes the channel.
class OwnedHttpChannel {
 public:
  OwnedHttpChannel() = default;
  explicit OwnedHttpChannel(std::shared_ptr<HttpChannel> channel) : channel_(std::move(channel)) {}
  OwnedHttpChannel(OwnedHttpChannel&&) noexcept = default;
  OwnedHttpChannel& operator=(OwnedHttpChannel&& other) noexcept {
    channel_.swap(other.channel_);
    return *this;
  }
  ~OwnedHttpChannel() { Close(); }

  void Close() const {
    if (channel_ != nullptr) channel_->Close();
  }
  HttpChannel* operator->() const { return channel_.get(); }

 private:
  std::shared_ptr<HttpChannel> channel_;
};

}  // namespace regent::server
