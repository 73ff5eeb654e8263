// `regent archive start` and `stop`, which are clients of server/features/archive/archive_endpoints.h, and `regent archive prepare`.
//
// A start has the server test the bucket, then writes the site file, and only then lets the cluster use its key. So no object is
// ever sealed with a key that only the cluster has.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/base/bucket/site_file.h"
#include "server/cli/command_line.h"

namespace regent::server {

// `name`: one of the three; `words`: the arguments after it. Returns an ExitCode.
int RunArchiveChange(const std::string& name, const std::vector<std::string>& words,
                     const std::map<std::string, std::string>& environment);

// Starts the archive of a site file that is stored already, through the control socket `socket`. Waits for the first base for
// at most `timeout`, and prints its progress. DeadlineExceeded: the archive runs, but cannot be restored yet.
absl::Status StartArchive(const std::string& socket, const SiteFile& site, std::chrono::seconds timeout);

SubCommand DescribeArchiveChange(const std::string& name);

// Inserts the help for the flags of IsPlaceFlag after the first text, which is that of --to.
std::vector<FlagText> WithPlaceFlags(std::vector<FlagText> texts);

}  // namespace regent::server
