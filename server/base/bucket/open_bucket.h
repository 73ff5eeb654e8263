// Opens the bucket that a site file names.
#pragma once

#include <cstdint>
#include <memory>

#include "server/base/bucket/retrying_bucket.h"
#include "server/base/bucket/site_file.h"
#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

struct BucketOptions {
  BucketPlace place;
  uint64_t bytes_per_second = 0;  // 0: no limit
  Duration stall_max = kBucketStallMax;
  bool operator==(const BucketOptions&) const = default;
};

// Never null, and does not block: the calls of the bucket report what is wrong with the place.
std::unique_ptr<storage::Bucket> OpenBucket(const BucketOptions& options);
// The same for commands that read much: with retries, and unless the rate is limited, as in read_ahead.h.
std::unique_ptr<storage::Bucket> OpenBucketForReading(const BucketOptions& options, RetryRules rules = {});

}  // namespace regent::server
