// `regent usage`: shows what fills the store. It polls a scan of this machine's server (server/features/usage/usage_endpoint.h).
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/cli/command_line.h"

namespace regent::server {

SubCommand UsageCommand();

// Returns the exit code: 0, or 3 if there is no answer or the arguments are wrong.
int RunUsage(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

// Usage by resource as JSON, without names of keys or namespaces. Blocks until the scan ends, or `timeout` is over.
absl::StatusOr<std::string> FetchAnonymousUsage(const std::string& socket, std::chrono::seconds timeout);

// The flags that make a UsageQuery, which `regent inspect usage` has, too.
std::vector<FlagText> UsageQueryFlags();

}  // namespace regent::server
