// `regent witness start` and `stop`, which are clients of server/admin/witness_endpoints.h.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

SubCommand WitnessCommand();
// `words` follow "witness". Returns the exit code.
int RunWitness(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
