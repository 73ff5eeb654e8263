// Checks that a JSON object matches a protobuf message, as strictly as etcd's parser (Go's protojson). The protobuf
// library's own parser is too lenient: it accepts "yes" for true and an object for a list, so a faulty request could
// write unintended data.
//
// Checks the types of values, nulls in lists, duplicate fields, and several members of one oneof. Ignores unknown
// fields. The library checks the texts of numbers, base64 and enums.
#pragma once

#include <string_view>

#include "absl/status/status.h"

namespace google::protobuf {
class Descriptor;
}

namespace regent::server {

// REQUIRES: `json` is an object returned by FirstJsonValue.
// Returns InvalidArgument if it does not match.
absl::Status CheckJsonShape(std::string_view json, const google::protobuf::Descriptor& message);

}  // namespace regent::server
