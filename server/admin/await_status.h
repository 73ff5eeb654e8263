// Waits for the cluster to reach a state, without blocking a thread.
#pragma once

#include <functional>

#include "absl/functional/any_invocable.h"
#include "server/base/runtime/loop.h"
#include "server/healing/health/cluster_status.h"

namespace regent::server {

// Reads the status several times a second until `holds` returns true for it, at most for `timeout`. Then calls `done`
// with the last status and whether it holds. `control` and `loop` must outlive the wait; if the loop stops, `done` is
// never called.
void AwaitStatus(ClusterControl& control, Loop& loop, Duration timeout, std::function<bool(const ClusterStatus&)> holds,
                 absl::AnyInvocable<void(const ClusterStatus& last, bool holds)> done);

// A machine without power counts as working for a few seconds, so a command that follows the failure at once must not rely on
// older reports. Returns whether each voter but `except` has reported within `time`, or is known not to respond.
bool HaveReportedWithin(const ClusterStatus& status, Duration time, uint64_t except = 0);

}  // namespace regent::server
