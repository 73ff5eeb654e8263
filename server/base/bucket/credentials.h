// Parses the credentials for an S3 bucket. Operators should not have to retype a key, so the parser accepts the files
// in which providers and tools hand keys out:
//
//   * AWS's credentials file, rclone.conf and .s3cfg. It takes the profile "default", or the only profile with a key. A
//     profile that needs SSO, a role or a program is refused.
//   * Assignments of variables such as AWS_ACCESS_KEY_ID, for a shell, systemd, Docker, cmd or PowerShell. A value that
//     a shell would have to expand is refused.
//   * The CSV file of AWS's console.
//   * The JSON of MinIO's console, and of "aws iam create-access-key".
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Sets the access key ID, the secret and the session token in `place`, the description of the bucket. Also takes the
// region and the endpoint from the text, where `place` has none. The error is InvalidArgument, and never quotes the
// text. Pure.
absl::Status ParseCredentials(std::string_view text, BucketPlace& place);

}  // namespace regent::server
