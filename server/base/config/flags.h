// Parses the command line and the environment into Settings, with etcd's rules:
//  * Flags may be written -x or --x, and --x=value or --x value. Boolean flags need no value.
//  * The last occurrence of a repeated flag wins.
//  * ETCD_* variables set options that are not on the command line. Setting an option in both places is an error.
//  * If a configuration file is named, the command line and the environment are ignored (see config_file.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "server/base/config/settings.h"

namespace regent::server {

// A value that was given for an option.
struct GivenValue {
  std::string shown;   // where it was set, for messages: "--name", "ETCD_NAME" or "name in FILE"
  std::string normal;  // the value in the format of FormatValue
};

enum class HelpRequest {
  kNone,
  kBrief,  // --help
  kAll,    // --help=all
};

struct ParsedFlags {
  Settings settings;
  std::map<std::string, GivenValue, std::less<>> given;               // by option name
  std::vector<std::pair<std::string, std::string>> used_environment;  // variables that set an option, with their values
  std::vector<std::string> unknown_environment;                       // "ETCD_NAME=value" for which there is no option
  std::vector<std::string> file_warnings;                             // ignored parts of the configuration file
  std::vector<std::string> outdated;                                  // a warning for each option of etcd 3.4 to 3.6
  std::vector<std::string> dropped;       // a warning for each invalid value that is ignored
  HelpRequest help = HelpRequest::kNone;  // unless kNone, everything else is ignored
};

// An invalid command line, environment or configuration file: the message to print and the exit code.
struct UsageError {
  static constexpr int kUsage = 2;     // an unknown flag or a malformed value; main also names --help
  static constexpr int kBadValue = 1;  // all other errors
  int exit_code = kBadValue;
  std::string message;
  std::string environment_variable = {};  // the variable that the message is about
};

using FlagsOrError = std::variant<ParsedFlags, UsageError>;

// Checks the syntax and each value by itself; ValidateSettings checks how they fit together. `environment` maps the
// names of all variables to their values. If the result has settings.config_file, parse that file with ParseConfigFile
// and discard the other settings.
FlagsOrError ParseFlags(const std::vector<std::string>& arguments,
                        const std::map<std::string, std::string>& environment);

// Options without effect whose value differs from the default, with the reason. Each is logged once at startup.
struct WithoutEffect {
  std::string shown;
  std::string why;
};
std::vector<WithoutEffect> FindWithoutEffect(const ParsedFlags& flags);

}  // namespace regent::server
