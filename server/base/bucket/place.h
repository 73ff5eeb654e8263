// Checks the place of an archive, and derives the addresses of its requests. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

bool IsS3(const BucketPlace& place);

// Returns the place with its defaults, and without needless slashes. Without an endpoint, it is that of AWS in the region.
// Without a region, it is the one in the endpoint's name, or us-east-1. InvalidArgument says what to change.
absl::StatusOr<BucketPlace> CompletePlace(BucketPlace place);

struct HttpOrigin {
  bool has_tls = false;
  std::string host;  // without brackets
  uint16_t port = 0;
  std::string user_and_password;  // only of a proxy: "user:password", or empty

  std::string HostAndPort() const;
  std::string HostHeader() const;  // without the scheme's default port
};

// http://[USER:PASSWORD@]HOST:PORT. The error does not repeat the text.
absl::StatusOr<HttpOrigin> ParseProxy(const std::string& url);

struct S3Address {
  HttpOrigin origin;
  std::optional<HttpOrigin> proxy;
  std::string bucket;
  std::string bucket_path;  // "/BUCKET", or empty if the bucket is part of the host's name
  std::string prefix;       // empty, or with a slash at its end
};

// The bucket is in the path, except at providers that want it in the host's name, and if the endpoint is written as
// https://{bucket}.HOST. REQUIRES: an S3 place from CompletePlace.
S3Address AddressOf(const BucketPlace& place);

}  // namespace regent::server
