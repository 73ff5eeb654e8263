// `regent move` controls a *live move*: the migration of a running etcd or kine into this cluster, without stopping its
// clients. The subcommands are start, status, switch (the cutover), back (the rollback) and finish. The server does the
// work; these commands are clients of server/features/move/move_endpoints.h.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

// Describes the command and its subcommands for the help, shell completion and the manual page.
SubCommand MoveSubCommand();

// `words` are the arguments after "move". Returns the exit code.
int RunMove(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
