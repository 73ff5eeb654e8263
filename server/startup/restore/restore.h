// `regent restore`: creates a member's data directory from a backup, an archive or a file (source_file.h). For snapshot
// files, the errors are those of `etcdutl snapshot restore`.
//
// A restore that was interrupted leaves <data-dir>/restoring behind. The server refuses such a directory, because it would
// start with an empty store; another restore replaces it.
#pragma once

#include <string>
#include <vector>

#include "server/startup/restore/restore_arguments.h"

namespace regent::server {

// Runs the command and returns the exit code.
int RunRestore(const std::vector<std::string>& words);

// A checked file (checked_file.h) in the member's folder, which appears together with the restored data.
inline constexpr const char* kRestoreNote = "restored-for";

// Creates the member that `settings` describe from the closed and flushed store in the directory `store`, which is on the
// disk of the data directory, and which moves into it. `note` has the lines of kRestoreNote. REQUIRES: the data directory
// has no member, and a separate directory for the log has no log.
absl::Status CreateNodeFromStore(const Settings& settings, const std::string& store, const std::string& note);
// The last steps of a restore, when the data is in place. They can be repeated.
absl::Status FinishRestore(const Settings& settings);

}  // namespace regent::server
