// `regent inspect log|store DIR`: prints the contents of the data directory of a stopped node, or of a copy, without
// changing anything. docs/reference/json.md describes the output.
#pragma once

#include <string>
#include <vector>

namespace regent::server {

// Runs the command with the arguments after `inspect`. Returns the exit code: 0 for success, 1 for damage or an
// unreadable directory, 2 for wrong usage.
int RunInspect(const std::vector<std::string>& words);

}  // namespace regent::server
