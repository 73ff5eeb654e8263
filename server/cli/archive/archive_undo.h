// `regent archive undo` brings back a deleted Kubernetes namespace, or the deleted keys under a prefix, while the
// cluster keeps running. The server does the work as a job (server/features/undo/undo_endpoint.h). This command starts
// the job, and prints its plan and its progress.
#pragma once

#include <map>
#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// `words` are the arguments after "undo". Returns the exit code: 0 for success, 1 if the job fails, 3 if the arguments
// are wrong or no server answers.
int RunArchiveUndo(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment);

// Describes the command for the help, shell completion and the manual page.
SubCommand DescribeArchiveUndo();

}  // namespace regent::server
