// Serializes a BucketPlace: the location of an S3 bucket with its credentials. This encoding is sent between nodes, and
// stored in the record of the witness, the bucket that breaks the tie in a cluster of two machines. The bytes contain
// the credentials, so they are a secret. Both functions are pure.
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
// Returns nullopt if the bytes are malformed. Does not validate the fields; CompletePlace (place.h) does that.
std::optional<BucketPlace> DecodePlace(std::string_view bytes);

}  // namespace regent::server
