// Checks whether the settings fit together. For etcd's rules, the order of the checks and the messages are etcd's.
// Regent's additional restrictions are checked last.
#pragma once

#include "absl/status/status.h"
#include "server/base/config/flags.h"
#include "server/base/config/peer_names.h"

namespace regent::server {

// Checks everything that needs no access to data, files or network: listeners, advertised URLs, timeouts, logging,
// refused options.
absl::Status ValidateSettings(const ParsedFlags& flags);

// For a member without data: checks that the initial cluster lists this member, with exactly the URLs that it
// advertises, and that no URL appears twice.
absl::Status ValidateBootstrap(const Settings& settings, const Resolver& resolver = {});

}  // namespace regent::server
