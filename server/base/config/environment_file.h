// Parses and edits a file for systemd's EnvironmentFile=, which holds the settings of Regent's service. The setup
// commands must see the same values that systemd will pass to the server, so the parser follows systemd's rules:
//  * LF or CR ends a line. A line that begins with # or ; is a comment; elsewhere, these are ordinary characters.
//  * Blanks around the name and around the value do not count. The last assignment of a variable wins.
//  * A value is any number of quoted parts, followed by an unquoted part in which quotation marks are ordinary.
//  * '…' is literal. In "…", a backslash escapes " \ ` $ and joins lines. Unquoted, it escapes everything
//    and joins lines.
//  * A line without "=" or with an invalid name, such as `export A=1`, is ignored.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace regent::server {

// A parsed file.
struct EnvironmentFile {
  struct Assignment {
    std::string name;
    size_t begin = 0;  // [begin, end) are the offsets of the assignment's whole lines in `text`
    size_t end = 0;
  };

  std::string text;
  std::vector<Assignment> assignments;
  std::map<std::string, std::string> variables;  // the values that take effect, by name
  std::vector<std::string> warnings;  // about ignored lines, and comments that systemd takes as part of a value
};

// Fails if systemd ignores the whole file, if versions of systemd disagree on it, or if an open quotation mark would
// swallow added lines. Errors and warnings begin with "line 3: " and contain no values, which may be secret.
absl::StatusOr<EnvironmentFile> ParseEnvironmentFile(std::string_view text);

// Variables and their new values. An empty value removes the variable.
using SettingChanges = std::vector<std::pair<std::string, std::string>>;

// Returns the file's new text: the assignments of the changed variables are removed, and the new values are appended.
// All other lines stay as they are.
std::string ChangeSettings(const EnvironmentFile& file, const SettingChanges& changes);

}  // namespace regent::server
