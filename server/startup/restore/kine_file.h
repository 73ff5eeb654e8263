// Reads the SQLite database of kine, in which k3s and k0s keep the data of a single server. Each write is a row:
//
//   kine(id, name, created, deleted, create_revision, lease, value, ...)
//
// `id` is the revision. `lease` is the time to live in seconds. A row that creates its key has no create_revision. The
// newest row of a name counts. The newest rows may be in the file PATH-wal. k8s-dqlite has the same table.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/key_import.h"

namespace regent::server {

// Adds all keys with their revisions, except kine's own. Returns kine's revision. Adds a warning if the log is missing, or
// if there is damage outside the table. DataLoss: the table is damaged, or the file is another program's. The database does
// not change. `scratch`: a directory for temporary files.
absl::StatusOr<int64_t> ReadKineFile(const std::string& path, const std::string& scratch, KeyImport& import,
                                     std::vector<std::string>& warnings);

}  // namespace regent::server
