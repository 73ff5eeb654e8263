// Parses the two kinds of XML that the S3 client receives, object listings and errors, with expat. A document type
// declaration is refused, so a server cannot define entities that expand without bounds. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/archive/bucket.h"

namespace regent::server {

// One page of a listing.
struct S3Listing {
  std::vector<storage::ListedObject> objects;  // each name is the whole S3 key, without URL encoding
  bool is_truncated = false;                   // more pages follow
  std::string continuation_token;              // requests the next page
};
// Parses the response to ListObjectsV2. Returns nullopt for any other text.
std::optional<S3Listing> ParseS3Listing(std::string_view xml);

struct S3Error {
  std::string code;
  std::string message;
  std::string region;
};
// All fields of the result are empty if `xml` is not an error document of S3.
S3Error ParseS3Error(std::string_view xml);

}  // namespace regent::server
