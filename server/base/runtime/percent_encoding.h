// Percent-encoding, as in URLs and in gRPC's status messages: "a b" becomes "a%20b". All functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace regent::server {

// Encodes each byte for which `is_kept` is false.
std::string PercentEncode(std::string_view text, absl::FunctionRef<bool(char)> is_kept);
// Keeps ASCII letters, digits and the bytes in `kept`. The default is the rest of RFC 3986's unreserved characters.
std::string PercentEncode(std::string_view text, std::string_view kept = "-._~");

struct PercentDecoded {
  std::string text;
  bool is_valid = true;  // false: a percent sign lacks its two hexadecimal digits, and was kept
};
PercentDecoded PercentDecode(std::string_view text);

}  // namespace regent::server
