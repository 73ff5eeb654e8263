// Decides whether the table of a damaged database of kine (kine_file.h) is intact.
//
// SQLite has no checksums, and "row 7 missing from index" does not say which side is wrong. But kine has several indexes,
// and each is a copy of some columns. So the table counts as intact if its pages are well-formed, and if no other version
// of the columns id, name and deleted is in more indexes than the table's version. An unreadable index has no vote.
//
// The check makes a few sequential passes, and keeps only a digest of each.
#pragma once

#include "absl/status/status.h"
#include "server/startup/restore/sqlite_file.h"

namespace regent::server {

// DataLoss: the table is damaged, or may be.
absl::Status CheckKineTable(const SqliteFile& database);

}  // namespace regent::server
