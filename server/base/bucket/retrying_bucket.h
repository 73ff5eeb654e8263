// For commands that should outlast an outage, such as a restore.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "storage/archive/bucket.h"

namespace regent::server {

struct RetryRules {
  std::chrono::milliseconds first_pause{1000};  // it doubles, five times at most
  // Until the bucket has answered once, it repeats only twice, so that a wrong address is reported soon.
  int retries = 5;
  std::function<void(const absl::Status&)> on_outage = nullptr;  // optional; once for each call that fails three times
};

// Repeats each call that fails with Unavailable. Cancel also ends a pause.
std::unique_ptr<storage::Bucket> WithRetries(std::unique_ptr<storage::Bucket> bucket, RetryRules rules = {});

}  // namespace regent::server
