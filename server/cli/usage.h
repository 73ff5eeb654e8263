// `regent usage` shows what fills the store and what is written most, by Kubernetes resource, namespace or key prefix.
// The server on this machine scans its keys (server/features/usage/usage_endpoint.h), and the command polls for the
// result.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/cli/command_line.h"

namespace regent::server {

// Describes the command for the help, shell completion and the manual page.
SubCommand UsageCommand();

// `words` are the arguments after "usage". Returns the exit code: 0, or 3 if there is no answer or the arguments are
// wrong.
int RunUsage(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

// Returns the usage by resource as JSON, without the names of keys or namespaces, for `regent report`. `socket` is the
// server's control socket. Blocks until the scan ends or `timeout` is over.
absl::StatusOr<std::string> FetchAnonymousUsage(const std::string& socket, std::chrono::seconds timeout);

// The help texts of the flags that select and group the keys, such as --by. `regent inspect usage` has these flags,
// too.
std::vector<FlagText> UsageQueryFlags();

}  // namespace regent::server
