// `regent restore`: creates a member's data directory from a snapshot file or a backup. For files, the errors are those of
// `etcdutl snapshot restore`.
//
// A restore that was interrupted leaves <data-dir>/restoring behind. The server refuses such a directory, because it would
// start with an empty store; another restore replaces it.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/restore/restore_arguments.h"
#include "storage/disk/files.h"

namespace regent::server {

// Runs the command and returns the exit code.
int RunRestore(const std::vector<std::string>& words);

// FailedPrecondition, with a sentence for the operator, if a restore into the data directory was interrupted.
absl::Status RefuseInterruptedRestore(storage::Files& files, const std::string& data_dir);

}  // namespace regent::server
