// The value of --join and of `regent join`: where to join a cluster, and the token that permits it.
//
//   value   := address "/" token | "@" file      the file contains address "/" token, or the output of `regent token`, saved in any way (saved_text.h)
//   address := host ":" port                     the peer port of the member that issued the token
//   token   := 64 characters, a secret
//
// Example: 10.0.0.1:2380/mV3n…Qw
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr int kTokenFileBytesMax = 16 << 10;  // the rest is not read

// Replaces the token for logs and other places that people may read: "10.0.0.1:2380/...". The name of a file stays.
std::string HideJoinToken(std::string_view value);

// Returns the text of the form ADDRESS/TOKEN, and reads the file if the value names one. Call it only when the member
// joins: later, the file may be gone. Errors never contain the token.
absl::StatusOr<std::string> ReadJoinAddress(const std::string& value);

}  // namespace regent::server
