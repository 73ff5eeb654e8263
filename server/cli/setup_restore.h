// The steps of `regent init --restore FILE`, which rebuilds a lost cluster from its archive, the continuous backup
// (point-in-time restore). FILE is the *site file*, with the archive's location, credentials and key. `regent init`
// calls RestoreForService, starts the service, and then calls ArchiveRestoredService.
//
// The data is restored before any setting changes, so a failed restore leaves the machine without data. A later step
// may fail, too. So until the archive runs again, a small file beside the data records the key's fingerprint and the
// options. Repeating the same command then continues with the restored data, and any other command is refused.
#pragma once

#include <map>
#include <string>

#include "server/base/bucket/site_files.h"
#include "server/cli/service_settings.h"
#include "server/startup/start/survey.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// The values of flags, by their names without dashes: "restore", "rehearsal" (a trial restore that does not write to
// the archive), and those of server/startup/restore/archive_target.h and server/base/bucket/site_files.h.
using RestoreFlags = std::map<std::string, std::string>;

// Returns the time or revision to restore, as the flags choose it. InvalidArgument: the flags are wrong.
absl::StatusOr<storage::RestoreTarget> TargetOfInit(const RestoreFlags& flags);

// Restores the data into the service's data directory, for a node named `name`, and returns the parsed site file.
// `settings` is the service's environment file. `found` describes what the data directory already contains; an existing
// node is refused.
absl::StatusOr<SiteFile> RestoreForService(const RestoreFlags& flags, const EnvironmentFile& settings,
                                           const std::string& name, const Surveyed& found);

// Resumes the backup, unless this is a rehearsal: starts a new *timeline* (a separate history in the archive), and
// waits for its first full copy of the keys. REQUIRES: the service runs.
absl::Status ArchiveRestoredService(const RestoreFlags& flags, const SiteFile& site, const EnvironmentFile& settings);

}  // namespace regent::server
