// `regent archive list` and `regent archive verify`. They need only a site file, and change nothing in the bucket.
#pragma once

#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// `words`: the arguments after "list" or "verify", which are FILE, --json or --help. Both return the exit code.
int RunArchiveList(const std::vector<std::string>& words);
int RunArchiveVerify(const std::vector<std::string>& words);

SubCommand DescribeArchiveList();
SubCommand DescribeArchiveVerify();

}  // namespace regent::server
