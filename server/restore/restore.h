// `regent restore`: creates a member's data directory from a backup or a file (source_file.h). For snapshot files, the
// errors are those of `etcdutl snapshot restore`.
//
// A restore that was interrupted leaves <data-dir>/restoring behind. The server refuses such a directory, because it would
// start with an empty store; another restore replaces it.
#pragma once

#include <string>
#include <vector>

#include "server/restore/restore_arguments.h"

namespace regent::server {

// Runs the command and returns the exit code.
int RunRestore(const std::vector<std::string>& words);

}  // namespace regent::server
