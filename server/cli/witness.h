// `regent witness start` and `regent witness stop`. A cluster of two machines has no majority when one of them fails.
// The *witness* is an S3 bucket that acts as the tie-breaker: when the machines lose each other, it decides which one
// continues. The commands are clients of server/admin/witness_endpoints.h.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

// Describes the command and its subcommands for the help, shell completion and the manual page.
SubCommand WitnessCommand();
// `words` are the arguments after "witness". Returns the exit code.
int RunWitness(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
