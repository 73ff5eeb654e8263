// The two commands that inspect an archive, the cluster's continuous backup. `regent archive list` shows the times and
// revisions that can be restored. `regent archive verify` downloads and replays everything, to find damaged or missing
// objects.
//
// Neither needs a server or changes the bucket. They need only the *site file*, which holds the archive's location,
// credentials and key.
#pragma once

#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// `words` are the arguments after "list" or "verify": the site file, --json, --help, and flags that replace values of
// the site file. Both return the exit code: 0 for success, 1 for a failure, 2 for wrong arguments.
int RunArchiveList(const std::vector<std::string>& words);
int RunArchiveVerify(const std::vector<std::string>& words);

// These describe the commands for the help, shell completion and the manual page.
SubCommand DescribeArchiveList();
SubCommand DescribeArchiveVerify();

}  // namespace regent::server
