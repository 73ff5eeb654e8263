// Parses and formats the values of options.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/config/options.h"

namespace regent::server {

// Parses `text` and stores it in `settings`. Error messages are etcd's, without the option's name: "parse error".
absl::Status SetValue(const Option& option, std::string_view text, Settings& settings);

// Formats the option's value as it would be written on the command line. For an option that is not stored in Settings,
// returns the default.
std::string FormatValue(const Option& option, const Settings& settings);

// Normalises `text`, which must be a valid value, to the format of FormatValue. REQUIRES: SetValue has stored it in
// `settings`.
std::string NormalValue(const Option& option, std::string_view text, const Settings& settings);

}  // namespace regent::server
