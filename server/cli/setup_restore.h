// The steps that --restore adds to `regent init`. The data is restored before any setting changes, so a failure leaves the
// machine without data. Until the archive runs again, a note beside the data names the key and the options. The same command
// then continues with this data, and any other one is refused.
#pragma once

#include <map>
#include <string>

#include "server/base/bucket/site_files.h"
#include "server/cli/service_settings.h"
#include "server/startup/start/survey.h"
#include "storage/archive/restore_plan.h"

namespace regent::server {

// Values of flags, by their names without dashes: "restore", "rehearsal", and those of archive_target.h and site_files.h.
using RestoreFlags = std::map<std::string, std::string>;

// InvalidArgument: the flags are wrong.
absl::StatusOr<storage::RestoreTarget> TargetOfInit(const RestoreFlags& flags);

// Fills the data directory of the service for a node with this name, and returns the site file.
absl::StatusOr<SiteFile> RestoreForService(const RestoreFlags& flags, const EnvironmentFile& settings,
                                           const std::string& name, const Surveyed& found);

// Begins a new timeline, and waits for its first base, unless it is a rehearsal. REQUIRES: the service runs.
absl::Status ArchiveRestoredService(const RestoreFlags& flags, const SiteFile& site, const EnvironmentFile& settings);

}  // namespace regent::server
