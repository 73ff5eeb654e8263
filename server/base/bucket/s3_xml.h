// Reads S3's XML documents with expat. A document type declaration is refused, so there are no entities. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/archive/bucket.h"

namespace regent::server {

struct S3Listing {
  std::vector<storage::ListedObject> objects;  // with whole, decoded keys
  bool is_truncated = false;
  std::string continuation_token;
};
// The result of ListObjectsV2. nullopt for anything else.
std::optional<S3Listing> ParseS3Listing(std::string_view xml);

struct S3Error {
  std::string code;
  std::string message;
  std::string region;
};
// Empty if the document is no error of S3.
S3Error ParseS3Error(std::string_view xml);

}  // namespace regent::server
