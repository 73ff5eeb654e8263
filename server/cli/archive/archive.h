// The entry point of `regent archive`, the commands for the cluster's continuous, encrypted backup to S3 or a
// directory. It dispatches to the subcommands start, prepare, stop, undo, list and verify.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/base/config/help.h"

namespace regent::server {

// Describes the command and its subcommands for the help, shell completion and the manual page.
SubCommand ArchiveCommand();

// `words` are the arguments after "archive", and `environment` the process's variables. Returns the exit code.
int RunArchive(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

}  // namespace regent::server
