// Makes the blocking calls of a bucket (the client for S3 or a network directory) cancellable, and gives them a timeout
// and a rate limit. A bucket does all its waiting through one BucketWaiter: for sockets, for the rate limit, and for
// system calls that may hang. So Cancel can interrupt any call, for example at a shutdown.
//
// Threads: any. After Cancel, every wait returns Cancelled.
#pragma once

#include <poll.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/clock.h"

namespace regent::server {

class BucketWaiter {
 public:
  // `bytes_per_second` is the rate limit; 0: none.
  explicit BucketWaiter(uint64_t bytes_per_second = 0);

  void Cancel();
  absl::Status Pause(Duration duration) const { return Await({.fd = -1}, duration).status(); }
  // Waits for the events in `wanted`, as poll does. Returns true when they occur, and false after the timeout.
  absl::StatusOr<bool> Await(pollfd wanted, Duration timeout) const;

  // How many bytes to transfer at once, so that the rate is smooth.
  size_t piece_bytes() const;
  // Records that a call has made progress by `bytes`, which may be 0, and pauses as long as the rate limit demands.
  absl::Status Advance(size_t bytes);
  // The timeout for a call that makes no progress (storage::Bucket::SetTimeout).
  Duration stall_max() const { return stall_max_.load(); }
  void set_stall_max(Duration timeout) { stall_max_ = timeout; }

  // Runs `call`, which may hang in a system call, on a new thread, and waits for its result. If `call` neither returns
  // nor calls Advance for stall_max, the thread is abandoned and the error `stalled` is returned. So `call` must own
  // everything that it uses. While eight calls still run or hang, further calls fail at once.
  template <typename Result>
  absl::StatusOr<Result> RunDetached(std::function<absl::StatusOr<Result>()> call, const absl::Status& stalled) {
    const auto result = std::make_shared<absl::StatusOr<Result>>();
    absl::Status ran = RunOnThread([result, call = std::move(call)] { *result = call(); }, stalled);
    if (!ran.ok()) return ran;
    return std::move(*result);
  }

 private:
  absl::Status RunOnThread(std::function<void()> call, const absl::Status& stalled);

  const uint64_t bytes_per_second_;
  std::atomic<Duration> stall_max_{std::chrono::seconds(30)};
  const OwnedFd cancel_event_;
  std::atomic<bool> is_cancelled_ = false;
  std::atomic<MonotonicTime> advanced_at_{};
  std::atomic<MonotonicTime> paced_until_{};
  const std::shared_ptr<std::atomic<int>> running_calls_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace regent::server
