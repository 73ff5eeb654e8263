// The S3 client: implements storage::Bucket, the object store interface, for Amazon S3 and compatible servers. It needs
// only the operations PutObject, GetObject, ListObjectsV2 and DeleteObject.
//
// The credentials and the proxy come only from the given BucketPlace, never from the environment, and redirects are not
// followed. S3 refuses a request whose signature has the wrong time. So the client corrects its clock by the server's
// last Date header, and this machine's clock matters only for the dates of certificates.
#pragma once

#include <functional>
#include <memory>

#include "server/base/bucket/site_file.h"
#include "server/base/bucket/waiter.h"
#include "storage/archive/bucket.h"

namespace regent::server {

// `waiter` supplies the timeouts, the rate limit and the cancellation. `clock` returns this machine's time in Unix
// seconds. REQUIRES: `place` is an S3 location that has passed CompletePlace (place.h).
std::unique_ptr<storage::Bucket> OpenS3Bucket(const BucketPlace& place, std::shared_ptr<BucketWaiter> waiter,
                                              std::function<double()> clock);

}  // namespace regent::server
