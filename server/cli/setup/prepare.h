// `regent prepare`: writes a cluster file (server/startup/start/cluster_file.h) with a new secret to the standard output.
// The command needs neither a server nor a network.
#pragma once

#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

SubCommand PrepareCommand();

// Runs the command with the words after its name. Returns 0, 1 if the file cannot be written, or 3 if the words are wrong.
int RunPrepare(const std::vector<std::string>& words);

}  // namespace regent::server
