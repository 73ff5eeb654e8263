// Implements storage::Bucket, the object store of the archive (the continuous backup), on a directory, which is usually
// a network share. object_directory.h describes the files.
//
// A system call on a dead network mount can hang forever. So each call runs on a thread of its own, which the caller
// abandons after a timeout, and such a mount blocks neither the caller nor a shutdown.
#pragma once

#include <memory>
#include <string>

#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// `root` is the directory. `waiter` supplies the timeout, the rate limit and the cancellation. Bucket::answered_at, the
// time by the file server's clock, has a value only after a Put.
std::unique_ptr<storage::Bucket> OpenDirectoryBucket(const std::string& root, std::shared_ptr<BucketWaiter> waiter);

}  // namespace regent::server
