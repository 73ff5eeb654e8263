// A spare that has become a standby goes on forwarding calls until it has copied the data. Otherwise its clients would have
// no server for that long.
//
// Threads: any.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "server/spare/forwarder.h"

namespace regent::server {

class ForwardingAtFirst {
 public:
  explicit ForwardingAtFirst(Forwarder::Options options)
      : drain_(options.request_timeout), forwarder_(std::move(options)) {
    forwarder_.links().Start();
  }

  // Returns methods that run those of the node after End. They refer to this object.
  std::vector<api::Method> Wrap(std::vector<api::Method> methods) {
    const std::vector<api::Method> forwarded = forwarder_.Methods();
    for (api::Method& method : methods) {
      const api::Method& other = *std::ranges::find(forwarded, method.path, &api::Method::path);
      if (method.kind == api::Method::Kind::kUnary) method.unary = Either(std::move(method.unary), other.unary);
      if (method.kind == api::Method::Kind::kStream) method.stream = Either(std::move(method.stream), other.stream);
    }
    return methods;
  }

  // The node is ready. When the forwarded unary calls are over, the streams end, and their clients open new ones. `loop` may
  // block, and must stop before this object is destroyed.
  void End(Loop& loop) {
    has_ended_.store(true);
    loop.PostAfter(drain_, [this] { Stop(); });
  }
  void Stop() {
    const MutexLock lock(stop_mutex_);
    forwarder_.Stop();
  }

 private:
  template <typename Result, typename... Arguments>
  using Handler = std::function<Result(Arguments...)>;
  template <typename Result, typename... Arguments>
  Handler<Result, Arguments...> Either(Handler<Result, Arguments...> own, Handler<Result, Arguments...> forwarded) {
    return [this, own = std::move(own), forwarded = std::move(forwarded)](Arguments... arguments) {
      return (has_ended_.load(std::memory_order_relaxed) ? own : forwarded)(std::move(arguments)...);
    };
  }

  const Duration drain_;
  std::atomic<bool> has_ended_{false};
  Mutex stop_mutex_;
  Forwarder forwarder_;
};

}  // namespace regent::server
