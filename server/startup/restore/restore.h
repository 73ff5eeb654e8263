// `regent restore`: creates a member's data directory from a backup, an archive or a file (source_file.h). For snapshot
// files, the errors are those of `etcdutl snapshot restore`.
//
// A restore that was interrupted leaves <data-dir>/restoring behind. The server refuses such a directory, because it would
// start with an empty store; another restore replaces it.
#pragma once

#include <string>
#include <vector>

#include "server/base/bucket/site_file.h"
#include "server/startup/restore/restore_arguments.h"

namespace regent::server {

// Runs the command and returns the exit code.
int RunRestore(const std::vector<std::string>& words);

// A checked file (checked_file.h) in the member's folder, which appears together with the restored data.
inline constexpr const char* kRestoreNote = "restored-for";

// The command for a site file. It prints its warnings and its result. If a signal ends it, it leaves nothing behind.
absl::Status RestoreFromArchive(const SiteFile& site, const RestoreArguments& arguments);
// The last steps of a restore, when the data is in place. They can be repeated.
absl::Status FinishRestore(const Settings& settings);

}  // namespace regent::server
