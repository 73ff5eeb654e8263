// Checks and repairs the small metadata files of a data directory while the member runs. The member reads these files
// only when it starts, so damage would otherwise stay unnoticed until the next start fails. This is one part of a
// *scrub*, the periodic search for damage on disk (server/healing/repair/scrub.h).
#pragma once

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Rewrites three files if they are missing or damaged: the file with the member's IDs, the file that names the current
// store, and the file which records that the node runs with --self-healing. DataLoss: RocksDB's CURRENT or MANIFEST
// file is damaged, which this function cannot repair. Call it on the apply loop.
absl::Status RepairFiles(const NodeStorage& storage);

}  // namespace regent::server
