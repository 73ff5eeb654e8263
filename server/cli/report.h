// `regent report` collects a support bundle for a bug report. It writes the status, metrics, settings and recent log of
// this machine's node into one .tar.gz file, without secrets. If the node is stopped or hangs, the bundle says which
// parts are missing.
#pragma once

#include <map>
#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// Describes the command for the help, shell completion and the manual page.
SubCommand ReportCommand();

// `words` are the arguments after "report". Returns an ExitCode. Threads that hang on a broken disk may remain, so the
// process should exit afterwards.
int RunReport(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
