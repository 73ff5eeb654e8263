// Connects the handler of one HTTP request with its connection. The handler learns through it that the client has gone,
// and writes the body of a response that is produced while it is sent (HttpResponse::is_streamed).
//
// Threads: any. No callback runs under the mutex.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/runtime/mutex.h"
#include "server/runtime/response_memory.h"

namespace regent::server {

class HttpChannel {
 public:
  // `on_output` runs when Take has something new.
  HttpChannel(std::shared_ptr<ResponseMemory> memory, std::function<void()> on_output)
      : memory_(std::move(memory)), on_output_(std::move(on_output)) {}

  // For the handler. `on_change` runs after Take and Close, and at once if the channel is closed already. It is kept until
  // End or Close.
  void Listen(std::function<void()> on_change);
  void Write(std::string piece);  // REQUIRES: it is not empty. HTTP/1.1 sends each piece as one chunk
  void End();
  size_t unsent_bytes() const;
  bool is_closed() const;

  // For the connection, which takes more only when it has sent most of the previous pieces.
  struct Output {
    std::vector<std::string> pieces;
    bool is_last = false;
  };
  Output Take();
  void Close();

 private:
  const std::shared_ptr<ResponseMemory> memory_;
  const std::function<void()> on_output_;
  mutable Mutex mutex_;
  std::function<void()> on_change_ ABSL_GUARDED_BY(mutex_);
  Output output_ ABSL_GUARDED_BY(mutex_);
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
