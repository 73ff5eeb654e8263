// `regent archive`: its help, and the choice among its commands.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

SubCommand ArchiveCommand();

// `words`: the arguments after "archive". Returns the exit code.
int RunArchive(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
