// How long regent init and regent join wait until the node has settled.
#pragma once

#include <algorithm>
#include <chrono>

#include "server/base/runtime/clock.h"

namespace regent::server {

class StartDeadline {
 public:
  explicit StartDeadline(MonotonicTime begun)
      : slow_from_(begun + kQuickStart), latest_(begun + kWithCopy), deadline_(begun + kWithoutCopy) {}

  // Call it whenever the node is found to receive the cluster's data.
  void OnCopying(MonotonicTime now) { deadline_ = std::min(now + kAfterCopy, latest_); }
  // Call it whenever the log of a node that is not in sync has changed. A young cluster sends its log instead of a copy. But every
  // start writes to the log at first, also one that then receives nothing.
  void OnLogChanged(MonotonicTime now) {
    if (now >= slow_from_) OnCopying(now);
  }
  bool HasPassed(MonotonicTime now) const { return now >= deadline_; }

 private:
  static constexpr std::chrono::seconds kQuickStart{10};
  static constexpr std::chrono::seconds kWithoutCopy{30};
  static constexpr std::chrono::hours kWithCopy{1};
  // After a long copy, the node must catch up, and then be in sync for 30 election timeouts.
  static constexpr std::chrono::minutes kAfterCopy{3};

  MonotonicTime slow_from_;
  MonotonicTime latest_;
  MonotonicTime deadline_;
};

}  // namespace regent::server
