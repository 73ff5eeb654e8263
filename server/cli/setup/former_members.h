// Finds the nodes of a cluster that still run, before `regent init --restore` replaces that cluster. Such nodes would
// replace their missing members, and continue beside the restored cluster as a split brain.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/contract/requests.h"
#include "server/startup/start/survey.h"

namespace regent::server {

// Asks all `nodes` on their peer ports, in parallel and for a few seconds. A node counts if it answers with its name or its
// key. The node of this machine, which `own` describes, does not count. FailedPrecondition names those that run, and the
// command that stops them. The function creates its key in the directory `scratch`.
absl::Status RefuseRunningNodes(const std::vector<api::Member>& nodes, const Surveyed& own, const std::string& scratch);

}  // namespace regent::server
