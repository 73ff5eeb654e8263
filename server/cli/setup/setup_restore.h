// The steps of `regent init --restore SOURCE`, which replaces a cluster by the data of an archive, a backup or any other source
// of `regent restore`. `regent init` calls RestoreForService, starts the service, and calls ProtectRestoredService.
//
// The new store is built in <data-dir>/verifying, while the former data stays in place and its server may still run. Only
// when the source has proved to be sound, and no other node of the former cluster answers, does that data move aside.
//
// A later step may fail, too. So until the archive runs again, a small file beside the data records the source and the
// options. Repeating the same command then continues with the restored data.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "server/base/bucket/site_file.h"
#include "server/cli/setup/service_settings.h"
#include "server/startup/restore/restore_arguments.h"
#include "server/startup/start/survey.h"

namespace regent::server {

// The values of flags, by their names without dashes: "restore", "rehearsal", and those that `regent restore` has, too.
using RestoreFlags = std::map<std::string, std::string>;

// Whether this flag of `regent init` belongs in RestoreFlags.
bool IsRestoreFlag(const std::string& name);
// Returns the arguments without the node's settings. InvalidArgument: the flags are wrong. REQUIRES: there is a flag.
absl::StatusOr<RestoreArguments> ReadRestoreFlags(const RestoreFlags& flags);

// The machine on which the command runs.
struct RestoreMachine {
  EnvironmentFile settings;  // of the service, as they will be
  std::string name;          // of the node
  Surveyed found;            // what the data directory contains
  bool moves_data_aside = false;
  absl::FunctionRef<absl::Status()> move_data_aside;  // stops the service first
};

// Restores the data into the service's data directory, and returns the site file if the source is an archive. Without
// `moves_data_aside`, an existing node is refused.
absl::StatusOr<std::optional<SiteFile>> RestoreForService(const RestoreFlags& flags, const RestoreMachine& machine);

// Starts what the former cluster had, as far as `site` has the credentials: the archive, on a new *timeline* (a separate
// history), and a witness in the same place. A rehearsal starts neither. Then prints the warnings of the status,
// which name the commands for the rest. REQUIRES: the service runs.
absl::Status ProtectRestoredService(const RestoreFlags& flags, const std::optional<SiteFile>& site,
                                    const EnvironmentFile& settings);

// Adds --move-data-aside to the join command in `invitation`, the text of `regent token`, if `flags` describe a restore that
// is no rehearsal. The other machines may still have the former data.
std::string InvitationAfter(const RestoreFlags& flags, const std::string& invitation);

}  // namespace regent::server
