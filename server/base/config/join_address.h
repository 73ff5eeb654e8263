// The value of --join and of `regent join`: where to join a cluster, and the token that permits it.
//
//   value   := address "/" token | "@" file      the file contains address "/" token, or the output of `regent token`, saved in any way (saved_text.h)
//   address := host ":" port                     the peer port of the member that issued the token
//   token   := 64 characters, a secret
//
// Example: 10.0.0.1:2380/mV3n…Qw
//
// The file may also be a cluster file (server/startup/start/cluster_file.h). The settings of a service have one line
// for each value, so a cluster file also has a *packed* form: "cluster/", then its text in base64url.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace regent::server {

inline constexpr int kTokenFileBytesMax = 16 << 10;  // the rest is not read

// Replaces the token for logs and other places that people may read: "10.0.0.1:2380/...". The name of a file stays.
std::string HideJoinToken(std::string_view value);

// Returns the text of the form ADDRESS/TOKEN or a packed cluster file, and reads the file if the value names one. Call it only when the member
// joins: later, the file may be gone. Errors never contain the token.
absl::StatusOr<std::string> ReadJoinAddress(const std::string& value);

// Whether a line of the text is the header of a cluster file. Any format counts, so that the parser can name the format
// that it cannot read.
bool IsClusterFileText(std::string_view saved);
std::string PackClusterFile(const std::string& text);
// nullopt: `address`, a result of ReadJoinAddress, has a token instead.
std::optional<std::string> UnpackClusterFile(const std::string& address);

}  // namespace regent::server
