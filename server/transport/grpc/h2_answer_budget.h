// Decides which unary requests of a connection start immediately and which wait, so that a client that sends many
// requests but does not read the responses takes only a part of the memory for responses (response_memory.h).
//
// The size of queued responses is known exactly. The size of the responses to running calls is estimated from earlier
// ones: a large response raises the estimate at once, small ones lower it slowly, and a new connection starts with a
// high estimate. A tick that finds running calls forgets them and halves the estimate, so that calls that wait for
// something, such as a lock, do not block others.
//
// Owned by the connection.
#pragma once

#include <algorithm>
#include <cstddef>

namespace regent::server {

class AnswerBudget {
 public:
  static constexpr size_t kQueuedBytesMax = 32 * 1024 * 1024;
  static constexpr size_t kFirstGuessBytes = 1024 * 1024;
  // Larger requests are writes, whose responses are small. Only responses that are already queued can delay them.
  static constexpr size_t kSmallRequestBytes = 1024;

  bool MayStart(size_t request_bytes) const {
    if (queued_bytes_ >= kQueuedBytesMax) return false;
    if (unanswered_ == 0 || request_bytes > kSmallRequestBytes) return true;
    return queued_bytes_ + unanswered_ * guess_bytes_ < kQueuedBytesMax;
  }

  void OnStart() { ++unanswered_; }
  void OnAnswer(size_t answer_bytes) {
    unanswered_ -= unanswered_ > 0 ? 1 : 0;
    guess_bytes_ = std::max(answer_bytes, guess_bytes_ - guess_bytes_ / 8);
  }
  // The memory of one response has changed.
  void OnQueued(size_t before_bytes, size_t after_bytes) { queued_bytes_ += after_bytes - before_bytes; }
  void OnTick() {
    if (unanswered_ > 0) guess_bytes_ /= 2;
    unanswered_ = 0;
  }

  size_t queued_bytes() const { return queued_bytes_; }

 private:
  size_t queued_bytes_ = 0;
  size_t unanswered_ = 0;  // started since the last tick and not yet answered
  size_t guess_bytes_ = kFirstGuessBytes;
};

}  // namespace regent::server
