// Mounts a data disk that is missing. An empty data directory may mean that the node has lost its data, or only
// that its disk has not been mounted yet. The setup commands must not treat the second case as a loss, and only
// /etc/fstab can tell the two apart.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace regent::server {

// Lets systemd mount each file system at or above `directory` that /etc/fstab lists, but that is not mounted. Waits as long
// as systemd waits for the disk, which is 90 s by default. FailedPrecondition, with advice, if a mount is still missing.
absl::Status MountDiskOf(const std::string& directory);

}  // namespace regent::server
