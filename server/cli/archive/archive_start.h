// The commands that turn the archive, the cluster's continuous backup, on and off. `regent archive start` and `stop`
// are clients of server/features/archive/archive_endpoints.h. `regent archive prepare` only prints a new *site file*,
// the file with the archive's location, credentials and encryption key.
//
// `start` first has the server test the bucket, then writes the site file, and only then lets the cluster use the key.
// So no object is ever encrypted with a key that only the cluster has.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/base/bucket/site_file.h"
#include "server/cli/command_line.h"

namespace regent::server {

// Runs the command `name`, which is "start", "stop" or "prepare". `words` are the arguments after the name. Returns an
// ExitCode.
int RunArchiveChange(const std::string& name, const std::vector<std::string>& words,
                     const std::map<std::string, std::string>& environment);

// Starts the archive of a site file that is already saved, through the server's control socket `socket`. Waits up to
// ten minutes for the first *base* (a full copy of the keys), and prints the progress. DeadlineExceeded: the archive
// runs, but cannot be restored yet.
absl::Status StartArchive(const std::string& socket, const SiteFile& site);

// Describes the command `name` for the help, shell completion and the manual page.
SubCommand DescribeArchiveChange(const std::string& name);

// Adds the help texts of --endpoint, --region, --credentials, --cacert and --proxy. They are inserted after the first
// element of `texts`, which must be the text of --to.
std::vector<FlagText> WithPlaceFlags(std::vector<FlagText> texts);

}  // namespace regent::server
