// Reads the credentials of a bucket, in the forms in which providers and tools hand them out:
//
//   * AWS's credentials file, rclone.conf and .s3cfg: the profile "default", or the only one with a key. Not those that need
//     SSO, a role or a program;
//   * variables such as AWS_ACCESS_KEY_ID, for a shell, systemd, Docker, cmd or PowerShell. A value that needs expanding is refused;
//   * the CSV file of AWS's console;
//   * the JSON of MinIO's console, and of "aws iam create-access-key".
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Sets the key ID, the secret and the session token. Also takes a region and an endpoint from the text, if the place has none.
// InvalidArgument repeats nothing of the text. Pure.
absl::Status ParseCredentials(std::string_view text, BucketPlace& place);

}  // namespace regent::server
