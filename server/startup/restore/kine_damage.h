// Decides whether a damaged SQLite database of kine, the etcd substitute of k3s and k0s (kine_file.h), can still be
// restored. A restore reads only kine's single table, so damage that is confined to the indexes does no harm.
//
// SQLite has no checksums, and its message "row 7 missing from index" does not say whether the table or the index is
// wrong. But kine has several indexes, and each is a copy of some columns, so the indexes can vote. The columns id,
// name and deleted are decided separately. Every readable index that has the column votes for its own copy. The table
// loses if a copy that differs from the table gets more votes than the table's version. The table counts as intact if
// its pages are well-formed and it loses for no column.
//
// The check makes a few sequential passes over the database, and keeps only a digest of each pass in memory.
#pragma once

#include "absl/status/status.h"
#include "server/startup/restore/sqlite_file.h"

namespace regent::server {

// OK if the table is intact. DataLoss: the table is damaged, or may be.
absl::Status CheckKineTable(const SqliteFile& database);

}  // namespace regent::server
