// Computes the data points for the status page's charts of the last hour: write rate, write latency, disk sync time and
// store size. The server's metrics are cumulative, so a sample is the difference between two readings of them.
#pragma once

#include <cstdint>

#include "server/base/runtime/loop.h"
#include "server/features/usage/usage_status.h"

namespace regent::server {

struct Metrics;

// One reading of the metrics. All figures are totals since the start of the process.
struct ActivityTotals {
  // The number of operations, and the sum of their durations.
  struct Times {
    uint64_t count = 0;
    double seconds = 0;
  };
  MonotonicTime at;     // the time of the reading
  uint64_t writes = 0;  // puts and delete requests that this member has applied
  Times requests;       // successful Put, DeleteRange and Txn requests
  Times syncs;          // syncs of Raft's log
};

ActivityTotals ReadActivity(const Metrics& metrics, MonotonicTime now);

// Returns the rates and means between two readings. `used_bytes`, the size of the store, is copied into the sample.
// REQUIRES: `after` is later than `before`.
ActivitySample ActivityBetween(const ActivityTotals& before, const ActivityTotals& after, int64_t used_bytes);

}  // namespace regent::server
