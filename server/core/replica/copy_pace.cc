#include "server/core/replica/copy_pace.h"

#include <algorithm>
#include <chrono>

namespace regent::server {
namespace {

// In both pairs, one step undoes about a hundred of the other.
constexpr double kUsualUp = 1.1, kUsualDown = 0.999;
constexpr double kRateDown = 0.8, kRateUp = 1.0022;

constexpr double kSlowFactor = 1.5, kUnnoticedSeconds = 0.0005;
constexpr Duration kCopyLingers = std::chrono::seconds(1);
constexpr Duration kRateLasts = std::chrono::seconds(5);

}  // namespace

void CopyPace::OnCommit(Duration took, MonotonicTime now) {
  const double seconds = std::chrono::duration<double>(took).count();
  if (usual_seconds_ == 0) usual_seconds_ = seconds;
  if (now >= copies_until_) {
    usual_seconds_ *= seconds > usual_seconds_ ? kUsualUp : kUsualDown;
    return;
  }
  rate_ = std::clamp(rate_ * (seconds > kSlowFactor * usual_seconds_ + kUnnoticedSeconds ? kRateDown : kRateUp),
                     static_cast<double>(std::min(rates_.lowest, rates_.highest)), static_cast<double>(rates_.highest));
  rate_until_ = now + kRateLasts;
}

Duration CopyPace::OnPiece(uint64_t bytes, bool leads, MonotonicTime now) {
  if (now >= rate_until_) rate_ = static_cast<double>(rates_.highest);
  copies_until_ = now + kCopyLingers;
  const double rate = leads ? rate_ : static_cast<double>(std::min(rates_.unmeasured, rates_.highest));
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(static_cast<double>(bytes) / rate));
}

}  // namespace regent::server
