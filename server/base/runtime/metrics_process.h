// Metrics about the process itself, read from /proc and getrusage at every scrape.
#pragma once

#include "server/base/runtime/metrics.h"

namespace regent::server {

// Registers a hook that updates process_*, os_fd_* and the dropped log lines before each scrape. `metrics` must outlive its scrapes.
void CollectProcessMetrics(Metrics& metrics);

}  // namespace regent::server
