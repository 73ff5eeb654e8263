// The timeout with which `regent init` and `regent join` wait for the new node to be ready. A fixed timeout would
// either report a broken node late, or give up on a node that is copying a large store. So the deadline is 30 seconds
// after the start, and moves to three minutes after each sign that the node receives data, up to one hour in total.
#pragma once

#include <algorithm>
#include <chrono>

#include "server/base/runtime/clock.h"

namespace regent::server {

class StartDeadline {
 public:
  explicit StartDeadline(MonotonicTime begun)
      : slow_from_(begun + kQuickStart), latest_(begun + kWithCopy), deadline_(begun + kWithoutCopy) {}

  // Call it whenever the node is seen to receive a copy of the cluster's data.
  void OnCopying(MonotonicTime now) { deadline_ = std::min(now + kAfterCopy, latest_); }
  // Call it whenever the Raft log of a node that is not yet in sync has changed, because a young cluster sends its log
  // instead of a copy. Changes in the first ten seconds do not count: every start writes to the log, even if the node
  // then receives nothing.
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
