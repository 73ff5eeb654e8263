// Adds retries with exponential back-off to a storage::Bucket (an object store), so that a long command such as a
// restore survives a short outage of the bucket.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "storage/archive/bucket.h"

namespace regent::server {

struct RetryRules {
  // The pause before the first retry. It doubles with each further retry, five times at most.
  std::chrono::milliseconds first_pause{1000};
  // How often one call is retried. Until the bucket has answered for the first time, a call is retried only twice, so
  // that a wrong address is reported soon.
  int retries = 5;
  // Optional. Called once for each call that has failed three times and will be retried again, with the last error.
  std::function<void(const absl::Status&)> on_outage = nullptr;
};

// Wraps `bucket`, and retries each call that fails with Unavailable. Bucket::Cancel also interrupts a pause.
std::unique_ptr<storage::Bucket> WithRetries(std::unique_ptr<storage::Bucket> bucket, RetryRules rules = {});

}  // namespace regent::server
