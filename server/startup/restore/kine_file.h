// Imports the data of a k3s or k0s server for `regent restore`. On a single server, these distributions replace etcd
// with *kine*, which emulates etcd's API on a SQLite database. Each write is a row of one table:
//
//   kine(id, name, created, deleted, create_revision, lease, value, ...)
//
// `id` is the revision, `name` is the key, and `lease` is the time to live in seconds. A row that creates its key has
// no create_revision. The newest row of a name is the key's current state. The newest rows may still be in SQLite's
// write-ahead log, the file PATH-wal. k8s-dqlite has the same table.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/startup/restore/key_import.h"

namespace regent::server {

// Adds all current keys with their revisions to `import`, except kine's internal keys, and returns kine's newest
// revision. Adds a warning if the write-ahead log is missing or damaged, or if there is damage outside the table. The
// database is not changed. `scratch` is a directory for temporary files.
//
// DataLoss: the table is damaged, or the file is not kine's. Aborted: a program has written to the file meanwhile.
absl::StatusOr<int64_t> ReadKineFile(const std::string& path, const std::string& scratch, KeyImport& import,
                                     std::vector<std::string>& warnings);

}  // namespace regent::server
