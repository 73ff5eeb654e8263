// Whether a node runs with --self-healing. The data directory remembers it, because the defaults without the flag would
// serve the data to every local user.
//
//   mode := "self-healing " ("0" | "1") "\n" checksum        see checked_file.h
//
// Without the file, the folder of the private socket for clients shows that the flag was used. A damaged file counts as "1".
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "storage/disk/files.h"

namespace regent::storage {

absl::StatusOr<bool> ReadSelfHealing(Files& files, const std::string& data_dir);

// Durable on return. Writes nothing if nothing changes.
[[nodiscard]] absl::Status StoreSelfHealing(Files& files, const std::string& data_dir, bool self_healing);

}  // namespace regent::storage
