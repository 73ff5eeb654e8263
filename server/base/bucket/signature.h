// Signs requests to S3 with AWS Signature Version 4, which includes the percent-encoding of their URLs. All functions
// are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/base/bucket/site_file.h"

namespace regent::server {

struct S3Request {
  std::string method;
  std::string path;  // neither the path nor the query is percent-encoded yet
  std::map<std::string, std::string> query;
  std::map<std::string, std::string> headers;  // names in lower case; at least host and x-amz-content-sha256
};

// Returns the HTTP request line and the headers, including the empty line that ends them. Adds the date and the session
// token, and signs all headers with the credentials and the region in `place`.
std::string SignedHead(S3Request request, const BucketPlace& place, int64_t unix_seconds);

std::string PayloadSha256(std::string_view body);  // hexadecimal, for x-amz-content-sha256
std::string ContentMd5(std::string_view body);     // Base64, for content-md5; empty if OpenSSL has no MD5

}  // namespace regent::server
