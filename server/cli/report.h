// `regent report`: writes what can be learned about this machine's node into one archive, without secrets.
#pragma once

#include <map>
#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

SubCommand ReportCommand();

// `words` follow "report". Returns an ExitCode. Threads that hang may remain, so the process should end.
int RunReport(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
