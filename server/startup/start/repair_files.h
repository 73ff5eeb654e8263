// Checks and repairs the small metadata files of a data directory while the member runs. The member reads these files
// only when it starts, so damage would otherwise stay unnoticed until the next start fails. This is one part of a
// *scrub*, the periodic search for damage on disk (server/healing/repair/scrub.h).
#pragma once

#include "server/startup/start/node_storage.h"

namespace regent::server {

// Rewrites the identity, the pointer to the current store, and the record of --self-healing, if they are missing or
// damaged. DataLoss: RocksDB's CURRENT or MANIFEST file is damaged, which this function cannot repair. Call it on the
// apply loop.
absl::Status RepairFiles(const NodeStorage& storage);

}  // namespace regent::server
