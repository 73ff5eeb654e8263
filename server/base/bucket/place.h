// Validates a *place*, and derives the HTTP address of its requests. A place (BucketPlace, in site_file.h) is the
// location of an object store as the operator has given it: an absolute directory, or s3://BUCKET/PREFIX with an
// endpoint, a region and credentials. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/bucket/site_file.h"

namespace regent::server {

// Whether the place begins with s3://. Every other place is taken for a directory.
bool IsS3(const BucketPlace& place);

// Validates the place, fills in its defaults and removes needless slashes. The default endpoint is that of AWS in the
// region. The default region is the one in the endpoint's host name, or else us-east-1. InvalidArgument says what to
// change.
absl::StatusOr<BucketPlace> CompletePlace(BucketPlace place);

// The scheme, host and port of an S3 server or a proxy.
struct HttpOrigin {
  bool has_tls = false;
  std::string host;  // an IPv6 address has no brackets
  uint16_t port = 0;
  std::string user_and_password;  // only of a proxy: "user:password", or empty

  std::string HostAndPort() const;
  std::string HostHeader() const;  // the value of the Host header, which omits the scheme's default port
};

// Parses http://[USER:PASSWORD@]HOST:PORT. The error does not quote `url`, which may contain a password.
absl::StatusOr<HttpOrigin> ParseProxy(const std::string& url);

// Where the requests for an S3 place go. The URL path of an object is bucket_path + "/" + prefix + its name.
struct S3Address {
  HttpOrigin origin;
  std::optional<HttpOrigin> proxy;
  std::string bucket;
  std::string bucket_path;  // "/BUCKET", or empty if the bucket is part of the host's name
  std::string prefix;       // empty, or with a slash at its end
};

// Puts the bucket's name into the URL's path (path style). It goes into the host name instead (virtual-hosted style)
// for providers that want it there, and if the endpoint is written as https://{bucket}.HOST.
// REQUIRES: an S3 place from CompletePlace.
S3Address AddressOf(const BucketPlace& place);

}  // namespace regent::server
