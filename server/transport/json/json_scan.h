// Finds the end of a JSON value and validates it strictly by RFC 8259. This is necessary because the protobuf library,
// which parses the value afterwards, is more lenient than etcd.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr int kJsonDepthMax = 100;

// Returns the first JSON value in `text` without the surrounding whitespace; empty if there is only whitespace. As in
// etcd, text after the value is ignored. InvalidArgument if it is malformed or nested more deeply than kJsonDepthMax.
absl::StatusOr<std::string_view> FirstJsonValue(std::string_view text);

}  // namespace regent::server
