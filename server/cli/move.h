// `regent move`: the commands of a live move from etcd (server/features/move/move_endpoints.h).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

SubCommand MoveSubCommand();

// `words` are the arguments after "move". Returns the exit code.
int RunMove(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
