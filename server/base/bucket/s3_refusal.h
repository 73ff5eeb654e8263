// Turns a failure that S3 reports into its cause and its remedy. Pure.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "server/base/bucket/response_parser.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Never OK or NotFound. `permission` is the one that the request needs, such as "s3:PutObject". Text of the server is shortened,
// made printable, and cleared of the place's credentials.
absl::Status ExplainS3Refusal(const BucketResponse& response, const BucketPlace& place, const std::string& permission);

}  // namespace regent::server
