// AWS Signature Version 4 for S3, and the encoding of URLs that it prescribes. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/base/bucket/site_file.h"

namespace regent::server {

struct S3Request {
  std::string method;
  std::string path;  // not encoded, like the query
  std::map<std::string, std::string> query;
  std::map<std::string, std::string> headers;  // in lower case; at least host and x-amz-content-sha256
};

// The request line and the headers, up to the empty line. Adds the date and the session token, and signs all headers.
std::string SignedHead(S3Request request, const BucketPlace& place, int64_t unix_seconds);

std::string PayloadSha256(std::string_view body);  // hexadecimal
std::string ContentMd5(std::string_view body);     // Base64; empty if OpenSSL is configured without MD5

// A percent sign without two hexadecimal digits stays.
std::string DecodePercents(std::string_view text);

}  // namespace regent::server
