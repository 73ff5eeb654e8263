// `regent demo`: a self-healing cluster on this machine, in a temporary directory, for users who want to break one.
#pragma once

#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

SubCommand DemoCommand();

// `words` follow "demo". Returns an ExitCode, or ends by the signal that has arrived, after it has removed the nodes and their
// files. REQUIRES: the process has no other thread yet.
int RunDemo(const std::vector<std::string>& words);

}  // namespace regent::server
