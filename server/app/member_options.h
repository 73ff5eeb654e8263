// Translates validated settings into the options of a member.
#pragma once

#include <cstdint>

#include "server/base/config/settings.h"
#include "server/core/replica/node_options.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {

// Without what depends on the machine's memory and load. The result refers to `storage`.
NodeOptions MakeNodeOptions(const Settings& settings, int64_t quota_bytes, const NodeStorage& storage);

}  // namespace regent::server
