// Reads the source of a live move from the flags of `regent move start` and their files.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// `flags`: by name, without dashes. Blocks. An error names the flag or the file, and never quotes a secret.
absl::StatusOr<storage::MoveSource> ReadMoveSource(std::map<std::string, std::string> flags);

}  // namespace regent::server
