// Congestion control for the sender of one snapshot transfer. The receiver requests the snapshot in *pieces* (chunks),
// one at a time. This class chooses the size of each piece, and decides when a piece is retransmitted.
//
// The receiver repeats its request every second, also while the piece is on its way. If each request were answered, a
// slow link would carry little but duplicates. So retransmissions follow an exponential back-off.
//
// Heartbeats and writes may wait behind a piece, so a piece should occupy the link for only about 100 ms, or for two
// round trips if those are longer. A piece's *delivery time* lasts until the request for the next piece. The fastest
// delivery serves as the round-trip time, and any time beyond it counts as occupying the link. Pieces begin at 4 KiB.
// The size doubles if that extra time is below one round trip (clamped to between 50 and 400 ms), and halves if it
// exceeds three times that threshold. A retransmission also halves the size.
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
  using Position = std::pair<uint64_t, uint64_t>;  // the index of a file of the snapshot, and an offset in that file

  // `bytes_max` is the largest size of a piece.
  explicit PiecePace(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Whether the last request was for the same position.
  bool IsRepeated(Position position) const { return asked_ == position; }

  // Call it for each request. Returns the size of the piece to send; 0: send nothing, because the last piece may still
  // arrive.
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
  bool was_resent_ = false;  // the last piece was retransmitted, so its delivery time says nothing about the link
  Duration fastest_ = Duration::max();
  Duration resend_after_ = kResendAfterMin;
};

}  // namespace regent::server
