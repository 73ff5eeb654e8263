// The command `regent archive undo`. It starts a job in the server (server/features/undo/undo_endpoint.h), and prints its reports.
#pragma once

#include <map>
#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// `words` follow "undo". Returns the exit code: 1 if the job fails, 3 if the arguments are wrong or no server answers.
int RunArchiveUndo(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

SubCommand DescribeArchiveUndo();

}  // namespace regent::server
