// Checks the write-ahead log of a SQLite database. SQLite takes the first invalid frame for the end of the log, and says nothing.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace regent::server {

// False if the log is cut, or has a commit that SQLite would not reach. Frames of an earlier use of the file, and those of a
// transaction without a commit, are normal. `page_bytes` is the database's page size. REQUIRES: no program writes the log.
absl::StatusOr<bool> IsWholeSqliteLog(const std::string& path, size_t page_bytes);

}  // namespace regent::server
