// Derives the samples of the status page from metrics that the server keeps anyway.
#pragma once

#include <cstdint>

#include "server/base/runtime/loop.h"
#include "server/features/usage/usage_status.h"

namespace regent::server {

struct Metrics;

// Since the start of the process.
struct ActivityTotals {
  struct Times {
    uint64_t count = 0;
    double seconds = 0;
  };
  MonotonicTime at;
  uint64_t writes = 0;
  Times requests;
  Times syncs;
};

ActivityTotals ReadActivity(const Metrics& metrics, MonotonicTime now);

// REQUIRES: `after` is later than `before`.
ActivitySample ActivityBetween(const ActivityTotals& before, const ActivityTotals& after, int64_t used_bytes);

}  // namespace regent::server
