// The settings of the system service: lines VARIABLE=value in /etc/default/regent, which systemd passes to the server as
// its environment. `regent init` and `regent join` change their own variables and keep all other lines.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/config/environment_file.h"

namespace regent::server {

inline constexpr const char* kDataDirectory = "/var/lib/regent";  // as in the unit
inline constexpr const char* kMemberFileDirectory = "/var/lib/regent-member";

// A missing file is empty. Fails if the variables of the file do not determine how the server runs.
absl::StatusOr<EnvironmentFile> ReadServiceSettings(const std::string& path);

// The value of a variable; `otherwise` if it is not set or empty, which is the same for the server.
std::string SettingIn(const EnvironmentFile& file, const std::string& variable, const std::string& otherwise = "");

// Like SettingIn, but returns an absolute path. The service runs in the root directory.
std::string DirectoryIn(const EnvironmentFile& file, const std::string& variable, const std::string& otherwise = "");

// The absolute path of the socket for clients of the service.
std::string ClientSocketOf(const EnvironmentFile& file);

// Returns "" if the file does not exist or cannot be read.
std::string ReadSmallFile(const std::string& path);

// Replaces the file atomically and durably. Only its owner can read it, because it may contain a join token.
absl::Status WritePrivateFile(const std::string& path, std::string_view text);

}  // namespace regent::server
