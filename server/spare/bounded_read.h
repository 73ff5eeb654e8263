// A forwarded read whose response has a size limit. gRPC holds a forwarded response as a whole, while a member reads its own as
// it is sent. So a member with data answers a large list itself, even if its disk is slow.
//
// Threads: any.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "api/service/call.h"

namespace regent::server {

class BoundedReads {
 public:
  using AnswerHere = std::function<void(std::shared_ptr<api::Call> client)>;

  // The responses that are on their way together take about `bytes_max`, apart from small ones.
  explicit BoundedReads(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Returns the call to forward. If the response exceeds its share, `answer_here` gets the client's call, on any thread.
  std::shared_ptr<api::Call> Bound(std::shared_ptr<api::Call> client, AnswerHere answer_here);

 private:
  const size_t bytes_max_;
  const std::shared_ptr<std::atomic<size_t>> running_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace regent::server
