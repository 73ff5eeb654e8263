// How long regent init and regent join wait until the node has settled.
#pragma once

#include <algorithm>
#include <chrono>

#include "server/runtime/clock.h"

namespace regent::server {

class StartDeadline {
 public:
  explicit StartDeadline(MonotonicTime begun) : latest_(begun + kWithCopy), deadline_(begun + kWithoutCopy) {}

  // Call it whenever the node is found to receive the cluster's data.
  void OnCopying(MonotonicTime now) { deadline_ = std::min(now + kAfterCopy, latest_); }
  bool HasPassed(MonotonicTime now) const { return now >= deadline_; }

 private:
  static constexpr std::chrono::seconds kWithoutCopy{30};
  static constexpr std::chrono::hours kWithCopy{1};
  // After a long copy, the node must catch up, and then be in sync for 30 election timeouts.
  static constexpr std::chrono::minutes kAfterCopy{3};

  MonotonicTime latest_;
  MonotonicTime deadline_;
};

}  // namespace regent::server
