// Translates an error response of S3 into a Status that tells the operator the cause and the remedy, such as "the
// bucket does not exist: create it". The status code tells the caller whether a retry may help (Unavailable). Pure.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Never returns OK or NotFound. `place` is the bucket's location with its credentials. `permission` is the one that the
// request needs, such as "s3:PutObject". Text that is quoted from the server is shortened and made printable, and the
// credentials are removed from it.
absl::Status ExplainS3Refusal(const BucketResponse& response, const BucketPlace& place, const std::string& permission);

}  // namespace regent::server
