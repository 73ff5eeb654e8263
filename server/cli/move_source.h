// Turns the flags of `regent move start` into the connection settings for the *source*: the running etcd or kine whose
// data is migrated into this cluster. It validates the URLs, and reads the files with the certificates, the key and the
// password.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "storage/cluster/move_rows.h"

namespace regent::server {

// `flags` has the values by name, without dashes: from, cacert, cert, key, user and password-file. Blocks. An error
// names the flag or the file, and never quotes a secret.
absl::StatusOr<storage::MoveSource> ReadMoveSource(std::map<std::string, std::string> flags);

}  // namespace regent::server
