// A place as bytes, for the witness's record and between nodes. They are a secret. Both functions are pure.
//
//   place := to endpoint region access-key-id secret-access-key session-token ca-certificates proxy
//
// Each field is its length as a varint, then its bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/base/bucket/site_file.h"

namespace regent::server {

std::string EncodePlace(const BucketPlace& place);
// nullopt: malformed. It does not check the fields; CompletePlace does.
std::optional<BucketPlace> DecodePlace(std::string_view bytes);

}  // namespace regent::server
