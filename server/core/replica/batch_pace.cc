#include "server/core/replica/batch_pace.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace regent::server {
namespace {

// From the start of one batch to that of the next:
constexpr int kCommitsPerInterval = 3;
constexpr Duration kIntervalMax = std::chrono::milliseconds(3);

constexpr uint64_t kWritesEnough = 16;  // a larger batch would save little more

}  // namespace

Duration BatchPace::OnGathered(uint64_t gathered, uint64_t uncommitted, MonotonicTime now) {
  at_once_ = std::max(at_once_, gathered + uncommitted);
  if (gathered >= expected_) return Duration::zero();
  return std::max(begun_ + std::min(kCommitsPerInterval * commit_time_, kIntervalMax) - now, Duration::zero());
}

void BatchPace::OnBatch(raft::Index last, MonotonicTime now) {
  expected_ = std::min(std::exchange(at_once_, 0), kWritesEnough);
  begun_ = now;
  if (!timed_.has_value()) timed_ = Timed{.last = last, .begun = now};
}

std::optional<Duration> BatchPace::OnCommitted(raft::Index commit, MonotonicTime now) {
  if (!timed_.has_value() || commit < timed_->last) return std::nullopt;
  const Duration took = now - timed_->begun;
  commit_time_ += (std::min(took, kIntervalMax) - commit_time_) / 8;
  timed_.reset();
  return took;
}

}  // namespace regent::server
