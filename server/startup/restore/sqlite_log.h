// Detects damage in the write-ahead log of a SQLite database. SQLite treats the first invalid frame as the end of the
// log and reports no error, so a restore from such a database would silently lose the later commits.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

// Returns false if the log at `path` is truncated, or has a commit that SQLite would not reach. Leftover frames from an
// earlier use of the file, and the frames of an uncommitted transaction, are not damage. `page_bytes` is the database's
// page size. REQUIRES: no program writes the log.
absl::StatusOr<bool> IsWholeSqliteLog(const std::string& path, size_t page_bytes);

}  // namespace regent::server
