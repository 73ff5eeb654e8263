// Reads the SQLite database of kine, in which k3s and k0s keep the data of a single server. Each write is a row:
//
//   kine(id, name, created, deleted, create_revision, lease, value, ...)
//
// `id` is the revision. `lease` is the time to live in seconds. A row that creates its key has no create_revision. The
// newest row of a name counts. The newest rows may be in the file PATH-wal.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/restore/key_import.h"

namespace regent::server {

// Adds all keys with their revisions, except kine's own. Returns kine's revision. DataLoss: the file is damaged, or another
// program's. The database does not change.
absl::StatusOr<int64_t> ReadKineFile(const std::string& path, KeyImport& import);

}  // namespace regent::server
