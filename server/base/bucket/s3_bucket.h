// A bucket in S3 or a compatible store. It needs only PutObject, GetObject, ListObjectsV2 and DeleteObject.
//
// Credentials and the proxy come only from the place, and redirects are not followed. Requests are signed with the time of the
// server's last Date header, so this machine's clock matters only for the dates of certificates.
#pragma once

#include <functional>
#include <memory>

#include "server/base/bucket/site_file.h"
#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// `clock` returns Unix seconds. REQUIRES: an S3 place from CompletePlace.
std::unique_ptr<storage::Bucket> OpenS3Bucket(const BucketPlace& place, std::shared_ptr<BucketWaiter> waiter,
                                              std::function<double()> clock);

}  // namespace regent::server
