// Parses the configuration file of --config-file, YAML or JSON, with etcd's rules:
//  * Keys are flag names, in upper or lower case; unknown keys are ignored with a warning.
//  * A value must have the type of its flag. Durations are integers in nanoseconds. A list of URLs is one
//    comma-separated string.
//  * Some flags are keys of nested maps: client-transport-security, peer-transport-security, socket-options and
//    discovery-config.
// yaml_document.h has the rules for aliases, merge keys and repeated keys.
// tests/config/compare.py checks all of them against etcd.
#pragma once

#include <string>
#include <string_view>

#include "server/base/config/flags.h"

namespace regent::server {

inline constexpr size_t kConfigFileBytesMax = 1 << 20;

// Reads and parses the file.
FlagsOrError ParseConfigFile(const std::string& path);

// `path` appears in error messages, together with the line number.
FlagsOrError ParseConfigText(const std::string& path, std::string_view text);

}  // namespace regent::server
