// The part of a scrub (server/healing/repair/scrub.h) that concerns the small files of a data directory.
#pragma once

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Writes damaged ones again. DataLoss: the store's CURRENT or MANIFEST is damaged. On the apply loop.
absl::Status RepairFiles(const NodeStorage& storage);

}  // namespace regent::server
