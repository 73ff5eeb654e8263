// A bucket in a directory, usually a network share. object_directory.h describes its files. Each call runs on a thread of its
// own, so a mount that hangs blocks neither the caller nor a shutdown. Only Put shows the bucket's clock.
#pragma once

#include <memory>
#include <string>

#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

std::unique_ptr<storage::Bucket> OpenDirectoryBucket(const std::string& root, std::shared_ptr<BucketWaiter> waiter);

}  // namespace regent::server
