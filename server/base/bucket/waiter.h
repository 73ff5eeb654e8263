// All waits of a bucket, so that Cancel can end them: for sockets, for the rate limit, and for system calls that may hang.
//
// Threads: any. Every wait returns Cancelled after Cancel.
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

// A call of a bucket fails after this time without progress.
inline constexpr Duration kBucketStallMax = std::chrono::seconds(30);

class BucketWaiter {
 public:
  explicit BucketWaiter(uint64_t bytes_per_second = 0, Duration stall_max = kBucketStallMax);

  void Cancel();
  absl::Status Pause(Duration duration) const { return Await({.fd = -1}, duration).status(); }
  // Returns false after the timeout.
  absl::StatusOr<bool> Await(pollfd wanted, Duration timeout) const;

  // How many bytes to transfer at once, so that the rate is smooth.
  size_t piece_bytes() const;
  // Notes progress, and pauses as long as the rate limit demands for these bytes.
  absl::Status Advance(size_t bytes);
  Duration stall_max() const { return stall_max_; }

  // Runs `call` on a new thread, and abandons it with `stalled` if it neither returns nor calls Advance for stall_max. So `call`
  // must own all that it uses. While several abandoned calls still hang, further ones fail at once.
  template <typename Result>
  absl::StatusOr<Result> RunDetached(std::function<absl::StatusOr<Result>()> call, const absl::Status& stalled) {
    const auto result = std::make_shared<absl::StatusOr<Result>>();
    const absl::Status ran = RunOnThread([result, call = std::move(call)] { *result = call(); }, stalled);
    if (!ran.ok()) return ran;
    return std::move(*result);
  }

 private:
  absl::Status RunOnThread(std::function<void()> call, const absl::Status& stalled);

  const uint64_t bytes_per_second_;
  const Duration stall_max_;
  const OwnedFd cancel_event_;
  std::atomic<bool> is_cancelled_ = false;
  std::atomic<MonotonicTime> advanced_at_{};
  std::atomic<MonotonicTime> paced_until_{};
  const std::shared_ptr<std::atomic<int>> running_calls_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace regent::server
