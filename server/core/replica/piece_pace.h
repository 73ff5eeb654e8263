// Fits the pieces of one snapshot transfer to its link: their size, and when a piece is sent again.
//
// The receiver repeats its request every second, also while the piece is on its way. If each request got a piece, a thin link
// would carry little but duplicates. Pieces begin small, and double while the link delivers them about as fast as the
// fastest one, which shows the round-trip time. Heartbeats and writes may wait behind a piece, so it should occupy the link for
// only about 100 ms, or for two round trips if those are longer.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/base/runtime/loop.h"

namespace regent::server {

class PiecePace {
 public:
  using Position = std::pair<uint64_t, uint64_t>;  // a file of the offer, and an offset in it

  explicit PiecePace(size_t bytes_max) : bytes_max_(bytes_max) {}

  bool IsRepeated(Position position) const { return asked_ == position; }

  // Returns the size of the piece to send; 0 if the last one may still arrive.
  size_t OnRequest(Position position, MonotonicTime now) {
    const Duration took = now - sent_at_;
    if (IsRepeated(position)) {
      if (took < resend_after_) return 0;
      resend_after_ = std::min(2 * resend_after_, kResendAfterMax);
      bytes_ /= 2;
      was_resent_ = true;
    } else if (asked_.has_value() && !std::exchange(was_resent_, false)) {
      fastest_ = bytes_ == kBytesMin ? took : std::min(fastest_, took);  // other traffic may have made the link slower
      resend_after_ = std::min(kResendAfterMin + 2 * took, kResendAfterMax);
      const Duration grow_below = std::clamp(fastest_, kGrowBelowMin, kGrowBelowMax);
      if (took - fastest_ < grow_below) bytes_ *= 2;
      if (took - fastest_ > 3 * grow_below) bytes_ /= 2;
    }
    asked_ = position;
    sent_at_ = now;
    bytes_ = std::min(std::max(bytes_, kBytesMin), bytes_max_);
    return bytes_;
  }

 private:
  static constexpr size_t kBytesMin = 4 << 10;
  static constexpr Duration kGrowBelowMin = std::chrono::milliseconds(50),
                            kGrowBelowMax = std::chrono::milliseconds(400);
  static constexpr Duration kResendAfterMin = std::chrono::milliseconds(900), kResendAfterMax = std::chrono::seconds(8);

  size_t bytes_max_;
  size_t bytes_ = kBytesMin;
  std::optional<Position> asked_;
  MonotonicTime sent_at_;
  bool was_resent_ = false;  // so its time says nothing about the link
  Duration fastest_ = Duration::max();
  Duration resend_after_ = kResendAfterMin;
};

}  // namespace regent::server
