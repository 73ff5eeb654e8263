// Remembers in the data directory whether the node runs with --self-healing. That flag also selects safer defaults,
// such as a private socket for clients. If a later start forgot the flag, etcd's defaults would serve the data to every
// local user. The file <data-dir>/mode has this format:
//
//   mode := "self-healing " ("0" | "1") "\n" checksum        see checked_file.h
//
// If the file is missing, a generated peer key together with the directory of the private socket shows that the flag
// was used. A damaged file counts as "1".
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

// Returns whether the directory belongs to a node with --self-healing, by the rules above.
absl::StatusOr<bool> ReadSelfHealing(Files& files, const std::string& data_dir);

// Durable on return. Writes nothing if nothing changes.
[[nodiscard]] absl::Status StoreSelfHealing(Files& files, const std::string& data_dir, bool self_healing);

}  // namespace regent::storage
