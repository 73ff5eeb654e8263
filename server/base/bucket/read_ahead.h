// Prefetches small objects from a bucket (an object store) in parallel. A restore reads the archive's change logs in
// order. One week has 10,000 of them, and each request takes a round trip, so reading them one by one would be slow.
//
// The reader announces the objects that it will read with Bucket::Expect. About 1 MiB of them is downloaded ahead.
#pragma once

#include <functional>
#include <memory>

#include "storage/archive/bucket.h"

namespace regent::server {

// Wraps `bucket`, which serves every call except a Get whose object was prefetched successfully. The prefetching
// threads start with the first calls of Expect. Each of them uses a bucket of its own, which `open` creates for the
// same location.
std::unique_ptr<storage::Bucket> WithReadAhead(std::unique_ptr<storage::Bucket> bucket,
                                               std::function<std::unique_ptr<storage::Bucket>()> open);

}  // namespace regent::server
