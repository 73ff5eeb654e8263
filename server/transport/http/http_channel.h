// Connects the handler of one HTTP request with its connection. The handler learns through it that the client has gone,
// and writes the body of a response that is produced while it is sent (HttpResponse::is_streamed).
//
// The input is an open request body, or the messages of a WebSocket with a line feed after each.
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
  // `on_output` runs when Take has something new, and when the handler has read input.
  HttpChannel(std::shared_ptr<ResponseMemory> memory, std::function<void()> on_output)
      : memory_(std::move(memory)), on_output_(std::move(on_output)) {}

  // For the handler. `on_change` runs after Take and Close, when Read has something new, and at once if the channel is
  // closed already. It is kept until End or Close.
  void Listen(std::function<void()> on_change);
  // REQUIRES: it is not empty. HTTP/1.1 sends it as one chunk, a WebSocket as one message without a final line feed.
  void Write(std::string piece);
  void End();
  // The last piece of the body if the server stops before End. Without it, the body is cut off.
  void SetPieceAtStop(std::string piece);
  size_t unsent_bytes() const;
  bool is_closed() const;
  struct Input {
    std::string bytes;
    std::optional<absl::Status> end;  // follows `bytes`; an error if the connection has refused the rest
  };
  Input Read();

  // For the connection, which takes more only when it has sent most of the previous pieces.
  struct Output {
    std::vector<std::string> pieces;
    bool is_last = false;
  };
  Output Take();
  void Close();
  void OnServerStop();
  // The connection stops receiving while the handler does not read.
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

// The connection's reference to a channel, which it closes in the end.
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
