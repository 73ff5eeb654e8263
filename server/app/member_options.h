// Translates the validated settings of the process, such as its flags, into the NodeOptions with which a member runs.
// The real server and the deterministic simulation share this translation.
#pragma once

#include <cstdint>

#include "server/base/config/settings.h"
#include "server/core/replica/node_options.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// Leaves out the options that depend on the machine's memory and load; FitToMachine adds those
// (server/app/process/part_options.h). `storage` must outlive the result, whose callbacks refer to it.
NodeOptions MakeNodeOptions(const Settings& settings, int64_t quota_bytes, const NodeStorage& storage);

}  // namespace regent::server
